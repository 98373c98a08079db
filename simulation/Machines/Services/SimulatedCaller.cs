using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Services;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Plans;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Machines.Services;

/// <summary>
/// Makes a service's external calls in one process, using the production <see cref="CallQueue"/>. While faults are injected, requests and responses are
/// delayed, lost and duplicated. An attempt can outlive its call and its leader's term, so outcomes also arrive late. With a <see cref="HostTenure"/>, each
/// tenure has its own queue, and the end of a tenure cancels its attempts, as in production.
/// </summary>
internal sealed class SimulatedCaller
{
    private const double OutageChance = 0.3, LossChance = 0.12, SlowChance = 0.15, RepeatChance = 0.15, CancelChance = 0.7;

    /// <summary>The maximum number of times that a node which is no longer the leader proposes an outcome.</summary>
    private const int FollowerProposalsMax = 2;

    /// <summary>The number of consecutive failures after which the manual lets a leader throttle retries.</summary>
    private const int DownFailures = 100;

    private readonly SimulatedWorld _world;
    private readonly SimulatedNode _node;
    private readonly ServiceCore _service;
    private readonly HostTenure? _tenure;
    private readonly ExternalSystemOutage _outage;
    private readonly TimeSpan _timeout;
    private readonly int _concurrency;
    private readonly RetryBackoff _pauses;
    private readonly StepLimits _limits;
    private readonly List<Attempt> _attempts = [];
    private readonly HashSet<CallId> _callsWithOutcome = [];
    private AttemptChecker _checker = new(term: 0);
    private DeterministicRandom _random;

    /// <summary>The <see cref="HostTenure.Count"/> of the tenure that the queues belong to, or zero if they are closed or last for a whole term.</summary>
    private int _queuesTenure;

    /// <summary>An outcome that is in the log, and will be proposed once more.</summary>
    private ServiceCommand.EndCall? _duplicateOutcome;

    public SimulatedCaller(SimulatedWorld world, RunPlan plan, SimulatedNode node, ServiceCore service, HostTenure? tenure, DeterministicRandom random)
    {
        (_world, _node, _service, _outage, _timeout) = (world, node, service, OutageOf(plan), plan.Node.Raft.ElectionTimeoutMax);
        (_concurrency, _pauses) = (1 << (int)random.Next(4), new RetryBackoff(_timeout / 8, _timeout * 2));
        (_random, _limits, _tenure) = (random, plan.Node.Limits, tenure);
        Ages = new CallAgeChecker(world, plan, node);
    }

    public CallAgeChecker Ages { get; }

    /// <summary>Whether no attempt is in progress, and no outcome is being proposed.</summary>
    public bool IsIdle => _attempts.Count == 0;

    private TimeSpan Now => _world.Queue.Now;

    private IEnumerable<CallType> Types => _service.Messages.All.OfType<CallType>();

    private CallTimeChecker Times => new(_service, _node.Node!.Raft.TermStartIndex);

    public static ExternalSystemOutage OutageOf(RunPlan plan) => ExternalSystemOutage.Generate(plan, OutageChance);

    /// <summary>Whether an attempt of this process has returned an outcome for a call.</summary>
    public bool HasOutcome(CallId id) => _callsWithOutcome.Contains(id);

    /// <summary>Checks a leader's proposal to time out a call.</summary>
    public void OnGivenUp(CallId id)
    {
        if (_checker.Term == _node.Node!.Raft.Term) _checker.OnGivenUp(id);
        if (_service.Applied.PendingCalls.Find(id) is { } call) Ages.OnGivenUp(call, Times.AllowedTimeOf(call));
    }

    /// <summary>Advances the current attempts and starts new ones. Call it before each pass of the node.</summary>
    public void Run()
    {
        if (_tenure is { IsActive: false }) _attempts.ForEach(Cancel);
        _attempts.RemoveAll(Advance);
        if (_duplicateOutcome is { } copy && ShouldInject(RepeatChance / 10))
        {
            _duplicateOutcome = null;
            _node.Submit(_node.OwnReplica!, copy);
        }

        if (_tenure is { IsActive: false })
        {
            if (IsIdle && _queuesTenure != 0) CloseQueues();
            return;
        }

        if (!_node.Node!.Raft.HasCommittedInTerm) return;
        if (_checker.Term != _node.Node.Raft.Term || _queuesTenure != (_tenure?.Count ?? 0)) BeginTenure();
        foreach (CallType type in Types)
        {
            while (type.Queue!.NextOffer(Now) is { } rejected) ProposeAgain(type, rejected);
            while (_world.Machine!.MayRunTimersAndCalls && type.Queue.Next(Now) is { } tried) Begin(type, tried);
            if (HasSlotForRetry(type.Queue)) _checker.OnFreeSlot(type.Name, Now, _limits.Of(StepLimit.DownFailures, DownFailures), NeedsRetry);
        }
    }

    private bool NeedsRetry(PendingCall call) => _service.Published.PendingCalls.Find(call.Id) is not null && !Times.IsOverdue(call);

    /// <summary>Retries may use three quarters of the slots. If that is more than one slot, inherited calls must not take all of them.</summary>
    private bool HasSlotForRetry(CallQueue queue)
    {
        if (!_world.Machine!.MayRunTimersAndCalls || _service.IsCongested || queue.IsFull) return false;
        TriedCall[] running = [.. _attempts.Where(attempt => attempt.Queue == queue && !attempt.Tried.IsRejected).Select(static attempt => attempt.Tried)];
        TriedCall[] retries = Array.FindAll(running, static tried => tried.IsRetry);
        int retriesMax = Math.Max(1, _concurrency * 3 / 4);
        return running.Length < _concurrency && (retries.Length < retriesMax || (retriesMax > 1 && retries.All(tried => _checker.IsInherited(tried.Call))));
    }

    private bool ShouldInject(double chance) => !_world.IsSettled && _random.Chance(chance);

    private void BeginTenure()
    {
        long term = _node.Node!.Raft.Term;
        _checker = _checker.Term == term ? _checker.ForNextTenure() : new AttemptChecker(term);
        _queuesTenure = _tenure?.Count ?? 0;
        foreach (CallType type in Types) type.Queue = new CallQueue(_service, type, _concurrency, _pauses, _limits);
        foreach (PendingCall call in _service.Published.PendingCalls.All)
        {
            _checker.OnInherited(call);
            if ((_service.Messages.Find(call.Message) as CallType)?.Queue!.Find(call.Id)?.Outcome is null) _checker.OnDue(call, TimeSpan.Zero);
            else _checker.OnOutcome(call);
        }
    }

    private void CloseQueues()
    {
        foreach (CallType type in Types) type.Queue!.Close();
        _queuesTenure = 0;
    }

    /// <summary>Cancels an attempt. Some handlers ignore the cancellation, and their attempts run to the end.</summary>
    private void Cancel(Attempt attempt)
    {
        if (attempt.IsCancelled || attempt.Tried.Stage != CallStage.Asking) return;
        attempt.IsCancelled = true;
        if (!_random.Chance(CancelChance)) return;
        (attempt.EndsAt, attempt.Returns) = (Now, false);
        _world.Contents.Add(Quantity.CancelledAttempts);
    }

    private void Begin(CallType type, TriedCall tried)
    {
        CallTimeChecker times = Times;
        if (tried.Call.Id.Index < times.TermStartIndex) _checker.OnInherited(tried.Call);
        times.OnAttempt(tried.Call);
        Ages.OnAttempt(tried.Call, times.AllowedTimeOf(tried.Call));
        _checker.OnAttempt(tried.Call, _service.Published.PendingCalls, times.IsOverdue, Now);
        TimeSpan endsAt = Now + _random.Between(TimeSpan.Zero, ShouldInject(SlowChance) ? _timeout * 8 : _timeout / 4);
        var attempt = new Attempt(type, type.Queue!, _checker, tried)
        {
            EndsAt = endsAt,
            Arrives = !_outage.IsOn(_world) && !ShouldInject(LossChance),
            Returns = !ShouldInject(LossChance),
        };
        _attempts.Add(attempt);
        if (attempt.Arrives && _random.Chance(0.7)) Ask(attempt);
    }

    private void ProposeAgain(CallType type, TriedCall rejected)
    {
        var offer = new Attempt(type, type.Queue!, _checker, rejected);
        _attempts.Add(offer);
        Propose(offer);
        _world.Contents.Add(Quantity.OfferedOutcomes);
    }

    private void Ask(Attempt attempt)
    {
        attempt.End = _world.Machine!.ExternalSystem.Ask(_service, attempt.Type, attempt.Tried.Call, new Dice(_random.NextUInt64()));
        _world.OnMoment(_node, Moment.Call);
    }

    /// <returns>True if the attempt has finished.</returns>
    private bool Advance(Attempt attempt) => attempt.Tried.Stage == CallStage.Asking ? AwaitExternalSystem(attempt) : AwaitLog(attempt);

    private bool AwaitExternalSystem(Attempt attempt)
    {
        (CallQueue queue, TriedCall tried) = (attempt.Queue, attempt.Tried);
        if (Now < attempt.EndsAt && !_world.IsSettled) return false;
        if (attempt.Arrives && (attempt.End is null || ShouldInject(RepeatChance))) Ask(attempt);
        if (attempt.Arrives && attempt.Returns)
        {
            _callsWithOutcome.Add(tried.Call.Id);
            attempt.Checker.OnOutcome(tried.Call);
            queue.OnOutcome(tried, attempt.End!, Now);
            Propose(attempt);
            return false;
        }

        if (_node.IsLeader && !attempt.IsCancelled && queue.IsPending(tried))
        {
            attempt.Checker.OnFailed(tried.Call, _pauses, Now);
            queue.OnFailed(tried, nameof(TimeoutException), Now);
        }
        else
        {
            attempt.Checker.OnDue(tried.Call, Now);
            queue.OnInterrupted(tried, Now);
        }

        return true;
    }

    /// <summary>
    /// Waits for an outcome to reach the log, and returns true when the attempt has finished. The outcome counts as rejected if its call is still pending after
    /// a while, and the node has responded to its proposal.
    /// </summary>
    private bool AwaitLog(Attempt attempt)
    {
        (CallQueue queue, TriedCall tried) = (attempt.Queue, attempt.Tried);
        if (!queue.IsPending(tried))
        {
            queue.OnEnded(tried);
            if (ShouldInject(RepeatChance)) _duplicateOutcome = tried.Outcome;
            return true;
        }

        bool keepsWaiting = _tenure is not { HasStopped: true };
        if (keepsWaiting && (Now < attempt.ProposedAt + _timeout || _node.IsInProgress(attempt.Proposal))) return false;
        if (keepsWaiting && !_node.IsLeader && attempt.Proposals < FollowerProposalsMax)
        {
            Propose(attempt);
            return false;
        }

        queue.OnRejected(tried, "It is not in the log.", Now);
        return true;
    }

    private void Propose(Attempt attempt)
    {
        (attempt.Proposals, attempt.ProposedAt, attempt.Proposal) = (attempt.Proposals + 1, Now, _node.Submit(_node.OwnReplica!, attempt.Tried.Outcome!));
        _world.Contents.Add(Quantity.ProposedResults);
        _world.OnMoment(_node, Moment.Call);
    }

    /// <summary>
    /// An attempt at a call, or a new proposal of an outcome that did not reach the log. Its queue and its checker are those of the term in which it began.
    /// </summary>
    private sealed record Attempt(CallType Type, CallQueue Queue, AttemptChecker Checker, TriedCall Tried)
    {
        public TimeSpan EndsAt { get; set; }

        public bool Arrives { get; init; }

        public bool Returns { get; set; }

        /// <summary>Whether the attempt's tenure ended while it was waiting for the external system.</summary>
        public bool IsCancelled { get; set; }

        /// <summary>The external system's outcome, or null if the request has not reached it.</summary>
        public ServiceCommand.EndCall? End { get; set; }

        /// <summary>The number of times that the outcome has been proposed.</summary>
        public int Proposals { get; set; }

        public TimeSpan ProposedAt { get; set; }

        /// <summary>The token of the last proposal.</summary>
        public ulong Proposal { get; set; }
    }
}
