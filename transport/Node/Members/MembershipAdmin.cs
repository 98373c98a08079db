using System.Globalization;
using DEngine.Core.Members;
using DEngine.Core.Orders;
using DEngine.Core.Service;
using DEngine.Engine.Texts;
using DEngine.Network.Access;
using DEngine.Network.Service;
using DEngine.Protocol.Access;
using DEngine.Protocol.Members;
using DEngine.Protocol.Primitives;

namespace DEngine.Engine;

/// <summary>
/// Handles the admin requests that the leader executes: membership changes, leadership transfers, member replacements and feature level upgrades. Thread-safe.
/// </summary>
internal sealed class MembershipAdmin(
    NodeContext context, LoopCalls loop, StoreService service, ClusterView view, EngineObserver observer, HostedLeaderServices leaderServices)
{
    public static AdminRequest CreateJoinRequest(uint node, string? address) =>
        AdminRequest.Join(new NodeId(node), address is null ? null : EngineSettings.ToAddress(address)
            ?? throw new InvalidRequestException("The address must have the form HOST:PORT."));

    public static AdminRequest CreateChangeRequest(IEnumerable<uint> promote, IEnumerable<uint> remove) =>
        AdminRequest.Change(promote.Select(node => new NodeId(node)), remove.Select(node => new NodeId(node)));

    public static AdminRequest CreateTransferRequest(uint? target) =>
        target is { } node ? AdminRequest.Transfer(new NodeId(node)) : AdminRequest.StepDown(default);

    public Task<bool> ExecuteAsync(Administrator? by, AdminRequest request, CancellationToken cancellationToken) =>
        ExecuteAsync(by, request, context.Services.RequestTimeout, errorOf: null, cancellationToken);

    /// <param name="by">The administrator, or null if the application is the caller.</param>
    /// <param name="request">The requested change.</param>
    /// <param name="timeout">How long the request may wait for its turn.</param>
    /// <param name="errorOf">Creates another API's exception from the status and the message of a rejection that changed nothing.</param>
    /// <param name="cancellationToken">Cancels the wait, but not the request.</param>
    public async Task<bool> ExecuteAsync(
        Administrator? by, AdminRequest request, TimeSpan timeout, Func<AdminStatus, string, Exception>? errorOf, CancellationToken cancellationToken)
    {
        if (!request.IsWellFormed) throw new InvalidRequestException($"Specify 1 to {AdminRequest.NodesMax} distinct node IDs, each greater than 0.");
        cancellationToken.ThrowIfCancellationRequested();
        (AdminResponse adminResponse, bool mayHaveActed) = await SubmitAsync(by, request, timeout, cancellationToken).ConfigureAwait(false);

        // The leader may be waiting for its leader services to stop. It runs the same application, so this node knows how long that can take.
        if (adminResponse.Status == AdminStatus.Busy && !mayHaveActed && leaderServices.StopTimeout is { Ticks: > 0 } longer)
            (adminResponse, mayHaveActed) = await SubmitAsync(by, request, longer, cancellationToken).ConfigureAwait(false);
        if (adminResponse.Status == AdminStatus.Done) return mayHaveActed;

        // A node that is not a member may find no leader although the cluster has one, so it must not give the advice for a lost quorum.
        bool hasFoundNoLeader = adminResponse.Status is AdminStatus.NoLeader or AdminStatus.Confirming or AdminStatus.Expired;
        string reason = hasFoundNoLeader && view.Standing != EngineStatus.MemberStanding && service.Errors.Rejection() is { } outside
            ? $"{outside.Message.TrimEnd('.')}."
            : AdminRequestText.Of(request, adminResponse);
        if (mayHaveActed)
            throw new UnknownOutcomeException($"The outcome is unknown: the operation may have taken effect, or still may. Retry it. Last response: {reason}");
        if (by is not null && adminResponse.Status is AdminStatus.Unauthenticated or AdminStatus.Denied)
            throw service.Access.Reject(by.Caller, adminResponse.Status == AdminStatus.Denied ? AccessCheckResult.Denied : AccessCheckResult.Unauthenticated,
                StoreRequest.OfRoot(by.Operation));
        throw adminResponse.Status is AdminStatus.NoLeader or AdminStatus.Confirming
            ? new NoLeaderException($"{reason} Nothing was changed.", null)
            : errorOf?.Invoke(adminResponse.Status, $"{reason} Nothing was changed.") ?? new InvalidRequestException($"{reason} Nothing was changed.");
    }

    public async Task ReplaceMemberAsync(Administrator? by, uint node, CancellationToken cancellationToken)
    {
        Replacement replacement = await loop.AskAsync((running, _) => Replacement.Of(new NodeId(node), running.Raft), cancellationToken)
            .ConfigureAwait(false);
        TimeSpan deadline = context.Clock.Now + context.Services.RequestTimeout;
        int voters = 0;
        ReplacementStep step = default;
        try
        {
            for (bool isFirst = true; step.Stage != ReplacementStage.Done; isFirst = false)
            {
                if (!isFirst) await Task.Delay(LoopCalls.Pause, cancellationToken).ConfigureAwait(false);
                (step, voters) = await loop.AskAsync(
                    by, (running, now) => (running.Advance(replacement, now), running.Raft.Membership.Voters.Length), cancellationToken)
                    .ConfigureAwait(false);
                if (step.Reason == ReplacementReason.NotLeader && !isFirst)
                    throw new NoLeaderException(ReplacementText.NotLeaderAnyMore(context.NodeId, node), view.Leader);
                if (step.Stage == ReplacementStage.Refused) throw new InvalidRequestException(ReplacementText.Of(step, context.NodeId, node));
                if (step.Stage == ReplacementStage.Waits && context.Clock.Now >= deadline) throw GiveUp(replacement, step, node, voters);
            }
        }
        finally
        {
            if (replacement.HasBegun && step.Stage != ReplacementStage.Done)
                EngineLog.ReplacementLeft(context.Log, context.NodeId, node, ReplacementText.WaitOf(step.Reason), voters);
        }
    }

    public async Task<UpgradeOutcome> UpgradeAsync(Administrator? by, CancellationToken cancellationToken)
    {
        TimeSpan deadline = context.Clock.Now + context.Services.RequestTimeout;
        while (true)
        {
            (MembershipStatus status, UpgradeOutcome outcome) = await RaiseFeatureLevelAsync(by, cancellationToken).ConfigureAwait(false);
            if (status == MembershipStatus.Unchanged)
            {
                LevelLog.NameOlderMembers(context.Log, context.NodeId, outcome);
                return outcome;
            }

            if (status == MembershipStatus.NotLeader)
                throw new InvalidRequestException(string.Create(CultureInfo.InvariantCulture,
                    $"Node {context.NodeId} is not the leader. Retry on the leader."));
            if (status == MembershipStatus.NotCaughtUp) throw SilentMembers(await view.GetStatusAsync(cancellationToken).ConfigureAwait(false));
            if (context.Clock.Now >= deadline) throw new UnknownOutcomeException("The new feature level was not committed in time. Retry the upgrade.");
            await Task.Delay(LoopCalls.Pause, cancellationToken).ConfigureAwait(false);
        }
    }

    private static InvalidRequestException SilentMembers(EngineStatus status)
    {
        uint[] silent = [.. status.Members.Where(member => member.Problem is EngineMember.Unreachable or EngineMember.Replaced).Select(member => member.Id)];
        string subject = silent.Length == 0 ? "a member" : NodeCondition.Nodes(silent);
        return new($"The release of {subject} is unknown. Every member must be reachable, and on its own data directory. "
            + "Start each missing member with the new release, or replace or remove it, then retry.");
    }

    private Task<(MembershipStatus Status, UpgradeOutcome Outcome)> RaiseFeatureLevelAsync(Administrator? by, CancellationToken cancellationToken) =>
        loop.AskAsync(by, static (node, now) => (node.Raft.RaiseFeatureLevel(now, out _), UpgradeOutcome.Of(node.Raft)), cancellationToken);

    private async Task<AdminResult> SubmitAsync(Administrator? by, AdminRequest request, TimeSpan timeout, CancellationToken cancellationToken)
    {
        PendingAdminRequest pending = await loop.AskAsync(
            by,
            (running, now) => by is not null ? running.SubmitOrder(request, now + timeout, AccessGate.MarkOf(by, running))
                : leaderServices.IsClosed && request == AdminRequest.StepDown(running.Id) ? running.StepDownBeforeStop(now + timeout)
                : running.SubmitOrder(request, now + timeout),
            cancellationToken).ConfigureAwait(false);
        try
        {
            while (true)
            {
                await Task.Delay(LoopCalls.Pause, cancellationToken).ConfigureAwait(false);
                if (await service.Loop.CallAsync((_, _) => pending.Result, cancellationToken).ConfigureAwait(false) is { } result) return result;
            }
        }
        catch (ObjectDisposedException)
        {
            throw new UnknownOutcomeException("This node has stopped. The operation may have been performed: retry it on another node.");
        }
    }

    private DEngineException GiveUp(Replacement replacement, in ReplacementStep step, uint node, int voters)
    {
        if (!replacement.HasBegun && step.Reason == ReplacementReason.NotHeard)
        {
            return observer.RejectionReasonOf(node) is { } rejection
                ? new InvalidRequestException($"Node {node} rejects connections from this node: {rejection}.")
                : new NotReadyException($"Node {node} has not responded. Start it on its new data directory, then retry.");
        }

        bool hasProgressed = step.Reason == ReplacementReason.NotCaughtUp && replacement.HasProgressed;

        // The CLI of 0.8.0 searches for this phrase.
        string wait = hasProgressed ? "it has to catch up, and is making progress" : ReplacementText.WaitOf(step.Reason);
        string message = $"The replacement of node {node} is incomplete: {wait}. The cluster has {voters} voters until that node can vote. Retry to continue.";
        return new UnknownOutcomeException(message) { HasProgressed = hasProgressed };
    }
}
