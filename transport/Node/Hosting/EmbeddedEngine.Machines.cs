using DEngine.Core.Nodes;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Json;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Engine;
using DEngine.Engine.Texts;
using DEngine.Network.Access;
using DEngine.Network.Service;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.StateMachines;

namespace DEngine;

/// <content>What an operator can see of the application's state machines, and do about them: see docs/guides/releases.md.</content>
public sealed partial class EmbeddedEngine
{
    private static readonly TimeSpan MachinePause = TimeSpan.FromMilliseconds(20);

    /// <summary>The application's state machines in order of name: their versions, and where they have halted. As far as this node has applied the log.</summary>
    /// <exception cref="NotReadyException">The node has stopped.</exception>
    public Task<IReadOnlyList<StateMachineStatus>> GetStateMachinesAsync(CancellationToken cancellationToken = default) =>
        AskLoopAsync<IReadOnlyList<StateMachineStatus>>(
            static (node, _) => new PrintableList<StateMachineStatus>(node.Machines!.Set.Replicas.ToArray().Select(replica => StatusOf(replica, node))),
            cancellationToken);

    /// <summary>
    /// Ends a release: raises a state machine's version in the log to the one that all members run. Until then every node can go back to the code before;
    /// afterwards older code halts. At any node; may be repeated.
    /// </summary>
    /// <param name="name">Of the state machine.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <returns>The cluster's version.</returns>
    /// <exception cref="InvalidRequestException">A member runs older code; the message names it. Nothing has happened.</exception>
    public Task<int> RaiseVersionAsync(string name, CancellationToken cancellationToken = default) =>
        RaiseVersionAsync(by: null, name, cancellationToken);

    /// <summary>Has every node leave out the command on which a state machine has halted, and go on with those after it. At any node.</summary>
    /// <param name="name">Of the state machine.</param>
    /// <param name="index">The entry that its message names: <see cref="StateMachineMember.HaltedAt"/>.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <exception cref="InvalidRequestException">It has not halted on that entry, or a majority has applied it. Nothing has happened.</exception>
    public Task SkipCommandAsync(string name, long index, CancellationToken cancellationToken = default) =>
        SkipCommandAsync(by: null, name, index, cancellationToken);

    /// <summary>
    /// Declares one member's state of a halted state machine the right one, whatever was agreed before. The others take it from there, and theirs is lost. At any
    /// node.
    /// </summary>
    /// <param name="name">Of the state machine.</param>
    /// <param name="nodeId">The member.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <exception cref="InvalidRequestException">It has not halted, or that member does not run it. Nothing has happened.</exception>
    public Task AdoptStateAsync(string name, uint nodeId, CancellationToken cancellationToken = default) =>
        AdoptStateAsync(by: null, name, nodeId, cancellationToken);

    internal Task<int> RaiseVersionAsync(Administrator? by, string name, CancellationToken cancellationToken) =>
        OrderMachineAsync(by, new MachineControl.Raise(name), cancellationToken);

    internal Task SkipCommandAsync(Administrator? by, string name, long index, CancellationToken cancellationToken) =>
        OrderMachineAsync(by, new MachineControl.Skip(name, index), cancellationToken);

    internal Task AdoptStateAsync(Administrator? by, string name, uint nodeId, CancellationToken cancellationToken) =>
        OrderMachineAsync(by, new MachineControl.Adopt(name, new NodeId(nodeId)), cancellationToken);

    /// <summary>Reads the published state of a state machine, unless that has halted. The caller has confirmed the read.</summary>
    /// <exception cref="StateMachineHaltedException">It has halted, and does not recover in time.</exception>
    internal async ValueTask<TResult> ReadPublishedAsync<TResult>(HostedMachine machine, Func<TResult> read, CancellationToken cancellationToken)
    {
        while (true)
        {
            if (machine.HasEnded) throw new NotReadyException(NodeCondition.Stopped);
            HostedMachine.Standing before = machine.Now;
            if (before.Outage is null)
            {
                // A state machine that halts meanwhile may go back to its last good state.
                TResult result = read();
                if (ReferenceEquals(before, machine.Now)) return result;
            }

            await WaitOutOutageAsync(machine, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Waits until a state machine serves again, while that can happen without an operator and the request has time.</summary>
    /// <exception cref="StateMachineHaltedException">It does not.</exception>
    private async Task WaitOutOutageAsync(HostedMachine machine, CancellationToken cancellationToken)
    {
        for (TimeSpan began = _clock.Now; machine.Now.Outage is { } outage; await Task.Delay(MachinePause, cancellationToken).ConfigureAwait(false))
        {
            bool mayRecover = await AskLoopAsync(
                (node, now) => node.Machines!.MayRecover(node.Machines.Set.Find(machine.Name)!, now), cancellationToken).ConfigureAwait(false);
            bool isLate = _services.RequestTimeout != Timeout.InfiniteTimeSpan && _clock.Now - began > _services.RequestTimeout;
            if (!mayRecover || isLate) throw new StateMachineHaltedException(outage);
        }
    }

    private async Task<int> OrderMachineAsync(Administrator? by, MachineControl.OfMachine order, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(order.Name, "name");
        _ = await Service.CatchUpAsync(cancellationToken).ConfigureAwait(false);
        (bool isIsolating, FeatureLevel level, string[] names) = await AskLoopAsync(
            by, static (node, _) => (node.Machines!.Set.IsIsolating, node.Raft.Membership.Level, node.Machines.Set.Replicas.ToArray().Select(replica => replica.Name).ToArray()),
            cancellationToken).ConfigureAwait(false);
        if (!isIsolating)
            throw new InvalidRequestException("This needs feature level 0.2. Update every node, then say `dengine upgrade` (UpgradeAsync).", ErrorCodes.UpgradeRequired);
        if (!names.Contains(order.Name))
            throw new InvalidRequestException($"This node has no state machine of that name. It has: [{string.Join(", ", names)}].") { IsConfidential = true };

        // The entry would keep its level for good, so a hook that sets a timer could never run.
        if (order is MachineControl.Raise && level < FeatureLevel.Fourth && _storage.Machines.TryFind(order.Name)?.Machine is IJsonStateMachine { HasOwnHook: true })
            throw new InvalidRequestException("OnVersionRaised needs feature level 0.4. Say `dengine upgrade` (UpgradeAsync) first.", ErrorCodes.UpgradeRequired);
        var form = new ReplyForm<byte[]>(static reply => reply.ToArray()) { Machine = order.Name };
        ControlReply reply = ControlReply.Read(await Service.ExecuteAsync(RequestContext.Internal, CommandBuffer.Copy(order.ToBytes()), form, cancellationToken).ConfigureAwait(false));
        if (reply.Refusal.Length > 0) throw new InvalidRequestException(reply.Refusal);

        // So that the caller's next request at this node meets the effect.
        await ((Task)Service.CatchUpAsync(cancellationToken).AsTask()).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return reply.Version;
    }

    private static StateMachineStatus StatusOf(Replica replica, Node node)
    {
        MachineRegistry registry = node.Machines!.Set.Registry;
        MachineRecord record = replica.Record;
        return new StateMachineStatus
        {
            Name = replica.Name,
            Version = (record.IsUsed ? record.Code : registry.OldestOf(replica.Name)).Version,
            Problem = replica.Outage,
            ComparedIndex = record.Comparison.AgreedIndex,
            Members = new PrintableList<StateMachineMember>(
                node.Raft.Membership.Members.ToArray().Where(member => !member.IsWitness).Select(member => MemberOf(member.Id))),
        };

        StateMachineMember MemberOf(NodeId id)
        {
            MachineFault? fault = id == node.Id ? replica.Fault : record.Halts.GetValueOrDefault(id.Value)?.Fault;
            return new StateMachineMember
            {
                NodeId = id.Value,
                Version = id == node.Id ? replica.Code?.Version : registry.CodeOf(id, replica.Name)?.Version,
                HaltedAt = fault?.Index,
                Problem = fault?.Describe(replica.Name, id),
            };
        }
    }
}
