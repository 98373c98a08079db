using DEngine.Core.Members;
using DEngine.Core.Orders;
using DEngine.Core.Service;
using DEngine.Engine;
using DEngine.Engine.Texts;
using DEngine.Network.Access;
using DEngine.Protocol.Access;
using DEngine.Protocol.Members;
using DEngine.Protocol.Primitives;

namespace DEngine;

public sealed partial class EmbeddedEngine
{
    private static readonly TimeSpan OrderPause = TimeSpan.FromMilliseconds(20);

    /// <summary>
    /// Adds a running node as a learner, or gives a member that has moved its new address. A node whose own configuration lists it as a learner needs this only
    /// after it was removed. Any node takes this order and those below, and each may be repeated.
    /// </summary>
    /// <param name="node">Its number, 1 and up.</param>
    /// <param name="address">HOST:PORT as in the node's own configuration; null: the address that it has told the leader.</param>
    /// <param name="cancellationToken">Stops the waiting, not the order.</param>
    /// <returns>False: it was so already.</returns>
    /// <exception cref="InvalidRequestException">Refused, or not possible in time. Nothing was changed; the message says what to do.</exception>
    /// <exception cref="NoLeaderException">No leader answered within <see cref="EngineServices.RequestTimeout"/>. Nothing was changed.</exception>
    /// <exception cref="NotReadyException">This node has stopped.</exception>
    /// <exception cref="UnknownOutcomeException">It may have been done, or may still be. Ask again.</exception>
    public Task<bool> JoinMemberAsync(uint node, string? address = null, CancellationToken cancellationToken = default) =>
        OrderAsync(by: null, JoinOrder(node, address), cancellationToken);

    /// <summary>Makes a learner that has caught up a voter.</summary>
    /// <inheritdoc cref="JoinMemberAsync"/>
    public Task<bool> PromoteMemberAsync(uint node, CancellationToken cancellationToken = default) => ChangeMembersAsync([node], [], cancellationToken);

    /// <summary>Removes a member, which stays out until <see cref="JoinMemberAsync"/>. A leader hands over first.</summary>
    /// <inheritdoc cref="JoinMemberAsync"/>
    public Task<bool> RemoveMemberAsync(uint node, CancellationToken cancellationToken = default) => ChangeMembersAsync([], [node], cancellationToken);

    /// <summary>Promotes and removes several nodes in one change: all of it, or nothing.</summary>
    /// <param name="promote">Learners, 16 at most.</param>
    /// <param name="remove">Members, 16 at most.</param>
    /// <param name="cancellationToken">Stops the waiting, not the order.</param>
    /// <inheritdoc cref="JoinMemberAsync"/>
    public Task<bool> ChangeMembersAsync(IEnumerable<uint> promote, IEnumerable<uint> remove, CancellationToken cancellationToken = default) =>
        OrderAsync(by: null, ChangeOrder(promote, remove), cancellationToken);

    /// <summary>Has the leader end its leader services and hand leadership over, and waits until that has happened.</summary>
    /// <param name="target">A voter; null for the one that is furthest along among those that answer.</param>
    /// <param name="cancellationToken">Stops the waiting, not the order.</param>
    /// <inheritdoc cref="JoinMemberAsync"/>
    public Task<bool> TransferLeadershipAsync(uint? target = null, CancellationToken cancellationToken = default) =>
        OrderAsync(by: null, TransferOrder(target), cancellationToken);

    /// <summary>
    /// An operator's order for when the data directory of a voter was wiped or swapped for good: the member that the cluster knew is removed, and the node that
    /// is there now under its number joins as a learner, catches up and votes. Waits until it does. May be repeated, at any leader: it goes on where it was.
    /// </summary>
    /// <param name="node">The voter. It runs, on its new directory, at the address of the configuration.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <exception cref="InvalidRequestException">
    /// This node does not lead, there is no such member, it refuses this node, it is on the directory that the members know, that directory has to be emptied
    /// first, or the cluster cannot do without the old member now.
    /// </exception>
    /// <exception cref="NoLeaderException">This node leads no more. Ask the next leader: it goes on where this one was.</exception>
    /// <exception cref="NotReadyException">The member has not answered, and nothing was done; or this node has stopped.</exception>
    /// <exception cref="UnknownOutcomeException">
    /// It is not over in time, <see cref="EngineServices.RequestTimeout"/>; catching up may take longer. Ask again: it goes on where it was.
    /// </exception>
    public Task ReplaceMemberAsync(uint node, CancellationToken cancellationToken = default) => ReplaceMemberAsync(by: null, node, cancellationToken);

    internal static MemberOrder JoinOrder(uint node, string? address) =>
        MemberOrder.Join(new NodeId(node), address is null ? null : EngineSettings.ToAddress(address) ?? throw new InvalidRequestException("An address is HOST:PORT."));

    internal static MemberOrder ChangeOrder(IEnumerable<uint> promote, IEnumerable<uint> remove) =>
        MemberOrder.Change(promote.Select(node => new NodeId(node)), remove.Select(node => new NodeId(node)));

    internal static MemberOrder TransferOrder(uint? target) => target is { } node ? MemberOrder.Transfer(new NodeId(node)) : MemberOrder.StepDown(default);

    internal async Task ReplaceMemberAsync(Administrator? by, uint node, CancellationToken cancellationToken)
    {
        Replacement replacement = await AskLoopAsync((running, _) => Replacement.Of(new NodeId(node), running.Raft), cancellationToken)
            .ConfigureAwait(false);
        TimeSpan deadline = _clock.Now + _services.RequestTimeout;
        int voters = 0;
        ReplacementStep step = default;
        try
        {
            for (bool isFirst = true; step.Stage != ReplacementStage.Done; isFirst = false)
            {
                if (!isFirst) await Task.Delay(OrderPause, cancellationToken).ConfigureAwait(false);
                (step, voters) = await AskLoopAsync(
                    by, (running, now) => (running.Advance(replacement, now), running.Raft.Membership.Voters.Length), cancellationToken)
                    .ConfigureAwait(false);
                if (step.Reason == ReplacementReason.NotLeader && !isFirst) throw new NoLeaderException(ReplacementText.NotLeaderAnyMore(NodeId, node), Leader);
                if (step.Stage == ReplacementStage.Refused) throw new InvalidRequestException(Advise(ReplacementText.Of(step, NodeId, node)));
                if (step.Stage == ReplacementStage.Waits && _clock.Now >= deadline) throw GiveUp(replacement, step, node, voters);
            }
        }
        finally
        {
            if (replacement.HasBegun && step.Stage != ReplacementStage.Done)
                EngineLog.ReplacementLeft(_log, NodeId, node, ReplacementText.WaitOf(step.Reason), voters);
        }
    }

    /// <summary>False for a witness.</summary>
    internal bool ServesClients(uint node) => _board.Members.Current?.Any(member => member.Id == node && member.IsWitness) != true;

    /// <summary>The members, with every change that was done when this was called. A witness cannot catch up, and says what it knows.</summary>
    internal async Task<IReadOnlyList<EngineMember>> GetCurrentMembersAsync(CancellationToken cancellationToken)
    {
        if (!Metrics.IsWitness) _ = await Service.CatchUpAsync(cancellationToken).ConfigureAwait(false);
        return (await GetStatusAsync(cancellationToken).ConfigureAwait(false)).Members;
    }

    /// <summary>The committed members, and the index of the entry that made them so. Waits while a change is under way.</summary>
    internal async Task<(IReadOnlyList<EngineMember> Members, long Index)> GetCommittedMembersAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            (EngineStatus status, long index, bool isJoint) = await AskLoopAsync(
                (running, now) => (CreateStatus(running, now), running.Raft.MembershipIndex, running.Raft.Membership.IsJoint), cancellationToken).ConfigureAwait(false);
            if (index <= status.CommitIndex && !isJoint) return (status.Members, index);
            await Task.Delay(OrderPause, cancellationToken).ConfigureAwait(false);
        }
    }

    internal Task<bool> OrderAsync(Administrator? by, MemberOrder order, CancellationToken cancellationToken) =>
        OrderAsync(by, order, _services.RequestTimeout, errorOf: null, cancellationToken);

    /// <param name="by">Null: the application.</param>
    /// <param name="order">What the members are to become.</param>
    /// <param name="patience">How long it may wait for its turn.</param>
    /// <param name="errorOf">Makes another API's error of a refusal, which has changed nothing, and of our words for it.</param>
    /// <param name="cancellationToken">Stops the waiting, not the order.</param>
    internal async Task<bool> OrderAsync(
        Administrator? by, MemberOrder order, TimeSpan patience, Func<OrderStatus, string, Exception>? errorOf, CancellationToken cancellationToken)
    {
        if (!order.IsWellFormed) throw new InvalidRequestException($"Name 1 to {MemberOrder.NodesMax} nodes, each once, by numbers from 1 on.");
        cancellationToken.ThrowIfCancellationRequested();
        (OrderAnswer answer, bool mayHaveActed) = await SubmitAsync(by, order, patience, cancellationToken).ConfigureAwait(false);

        // The leader may be waiting for its services. It runs the same application, so this node knows for how long.
        if (answer.Status == OrderStatus.Busy && !mayHaveActed && LeaderServices.StopTimeout is { Ticks: > 0 } longer)
            (answer, mayHaveActed) = await SubmitAsync(by, order, longer, cancellationToken).ConfigureAwait(false);
        if (answer.Status == OrderStatus.Done) return mayHaveActed;
        string reason = Advise(OrderText.Of(order, answer));
        if (mayHaveActed) throw new UnknownOutcomeException($"The order may have been carried out, or may still be: give it again. The last answer was: {reason}");
        if (by is not null && answer.Status is OrderStatus.Unauthenticated or OrderStatus.Denied)
            throw Access.Refuse(by.Caller, answer.Status == OrderStatus.Denied ? AccessVerdict.Denied : AccessVerdict.Unauthenticated, StoreRequest.OfRoot(by.Operation));
        throw answer.Status is OrderStatus.NoLeader or OrderStatus.Confirming
            ? new NoLeaderException($"{reason} Nothing was changed.", null)
            : errorOf?.Invoke(answer.Status, $"{reason} Nothing was changed.") ?? new InvalidRequestException($"{reason} Nothing was changed.");
    }

    private async Task<OrderResult> SubmitAsync(Administrator? by, MemberOrder order, TimeSpan patience, CancellationToken cancellationToken)
    {
        PendingOrder pending = await AskLoopAsync(
            by,
            (running, now) => by is null ? running.SubmitOrder(order, now + patience)
                : running.SubmitOrder(order, now + patience, AccessGate.MarkOf(by, running), by.HasCaughtUp),
            cancellationToken).ConfigureAwait(false);
        try
        {
            while (true)
            {
                await Task.Delay(OrderPause, cancellationToken).ConfigureAwait(false);
                if (await _loop.CallAsync((_, _) => pending.Result, cancellationToken).ConfigureAwait(false) is { } result) return result;
            }
        }
        catch (ObjectDisposedException)
        {
            throw new UnknownOutcomeException("This node has stopped. The order may have been carried out: give it again at another node.");
        }
    }

    private DEngineException GiveUp(Replacement replacement, in ReplacementStep step, uint node, int voters)
    {
        if (!replacement.HasBegun && step.Reason == ReplacementReason.NotHeard)
        {
            return _observer.RefusalOf(node) is { } refusal
                ? new InvalidRequestException($"Node {node} refuses this node: {refusal}.")
                : new NotReadyException($"Node {node} has not answered: start it on its new directory, then ask again.");
        }

        string wait = step.Reason == ReplacementReason.NotCaughtUp && replacement.HasProgressed ? ReplacementText.MakesProgress : ReplacementText.WaitOf(step.Reason);
        return new UnknownOutcomeException(
            $"Node {node} does not vote on a new directory yet: {wait}. The cluster has {voters} voters until it does; ask again to go on.");
    }
}
