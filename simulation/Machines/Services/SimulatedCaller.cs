using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Services;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Plans;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Machines.Services;

/// <summary>
/// Makes a service's calls in one process, by the <see cref="CallQueue"/> of production. While faults last, requests and answers are slow, get lost and arrive
/// twice. An attempt outlives its call and its leader's term, so outcomes also come late.
/// </summary>
internal sealed class SimulatedCaller
{
    private const double OutageChance = 0.3, LossChance = 0.12, SlowChance = 0.15, RepeatChance = 0.15;

    /// <summary>So often a node that no longer leads proposes an outcome.</summary>
    private const int FollowerProposalsMax = 2;

    private readonly SimulatedWorld _world;
    private readonly SimulatedNode _node;
    private readonly OutsideOutage _outage;
    private readonly TimeSpan _timeout;
    private readonly Func<(CallType Type, CallQueue Queue)[]> _makeQueues;
    private readonly List<Attempt> _attempts = [];
    private (CallType Type, CallQueue Queue)[] _queues = [];
    private long _term;
    private DeterministicRandom _random;

    /// <summary>An outcome that is in the log, and will be proposed once more.</summary>
    private ServiceCommand.EndCall? _copy;

    public SimulatedCaller(SimulatedWorld world, RunPlan plan, SimulatedNode node, ServiceCore service, DeterministicRandom random)
    {
        (_world, _node, _outage, _timeout) = (world, node, OutsideOutage.Draw(plan, OutageChance), plan.Node.Raft.ElectionTimeoutMax);
        int concurrency = 1 << (int)random.Next(4);
        var pauses = new RetryPauses(_timeout / 8, _timeout * 2);
        _makeQueues = () => [.. service.Messages.All.OfType<CallType>().Select(type => (type, new CallQueue(service, type.Name, concurrency, pauses)))];
        _random = random;
    }

    private TimeSpan Now => _world.Queue.Now;

    /// <summary>Before each pass of the node.</summary>
    public void Run()
    {
        _attempts.RemoveAll(Advance);
        if (_copy is { } copy && Befalls(RepeatChance / 10))
        {
            _copy = null;
            _node.Submit(_node.OwnReplica!, copy);
        }

        if (!_node.IsLeader || !_world.Machine!.MayWorkUnasked) return;
        if (_term != _node.Node!.Raft.Term) (_term, _queues) = (_node.Node.Raft.Term, _makeQueues());
        foreach ((CallType type, CallQueue queue) in _queues)
        {
            while (queue.Next(Now) is { } tried) Begin(type, queue, tried);
        }
    }

    private bool Befalls(double chance) => !_world.IsSettled && _random.Chance(chance);

    private void Begin(CallType type, CallQueue queue, TriedCall tried)
    {
        TimeSpan endsAt = Now + _random.Between(TimeSpan.Zero, Befalls(SlowChance) ? _timeout * 8 : _timeout / 4);
        var attempt = new Attempt(type, queue, tried, endsAt, Arrives: !_outage.IsOn(_world) && !Befalls(LossChance), Returns: !Befalls(LossChance));
        _attempts.Add(attempt);
        if (attempt.Arrives && _random.Chance(0.7)) Ask(attempt);
    }

    private void Ask(Attempt attempt)
    {
        attempt.End = _world.Machine!.Outside.Ask(attempt.Type, attempt.Tried.Call, new Dice(_random.NextUInt64()));
        _world.OnMoment(_node, Moment.Call);
    }

    /// <returns>Whether the attempt is over.</returns>
    private bool Advance(Attempt attempt)
    {
        (CallQueue queue, TriedCall tried) = (attempt.Queue, attempt.Tried);
        if (attempt.Proposals == 0)
        {
            if (Now < attempt.EndsAt && !_world.IsSettled) return false;
            if (attempt.Arrives && (attempt.End is null || Befalls(RepeatChance))) Ask(attempt);
            if (!attempt.Arrives || !attempt.Returns)
            {
                if (_node.IsLeader && queue.IsPending(tried)) queue.OnFailed(tried, nameof(TimeoutException), Now);
                else queue.OnInterrupted(tried);
                return true;
            }
        }
        else if (!queue.IsPending(tried))
        {
            queue.OnEnded(tried);
            if (Befalls(RepeatChance)) _copy = attempt.End;
            return true;
        }
        else if (Now < attempt.ProposedAt + _timeout || (_node.IsLeader && _node.Node!.AppliedIndex < attempt.ProposedIndex && _node.Node.PendingWrites > 0))
        {
            return false;
        }
        else if (!_node.IsLeader && attempt.Proposals >= FollowerProposalsMax)
        {
            queue.OnInterrupted(tried);
            return true;
        }

        _node.Submit(_node.OwnReplica!, attempt.End!);
        (attempt.Proposals, attempt.ProposedAt, attempt.ProposedIndex) = (attempt.Proposals + 1, Now, _node.Node!.Raft.Log.LastIndex);
        _world.Contents.Add(Quantity.ProposedResults);
        _world.OnMoment(_node, Moment.Call);
        return false;
    }

    private sealed record Attempt(CallType Type, CallQueue Queue, TriedCall Tried, TimeSpan EndsAt, bool Arrives, bool Returns)
    {
        /// <summary>Null: the request has not reached the outside world.</summary>
        public ServiceCommand.EndCall? End { get; set; }

        /// <summary>Of <see cref="End"/>.</summary>
        public int Proposals { get; set; }

        public TimeSpan ProposedAt { get; set; }

        /// <summary>The end of the node's log after the last proposal.</summary>
        public long ProposedIndex { get; set; }
    }
}
