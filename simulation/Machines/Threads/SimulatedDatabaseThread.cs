using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Machines.Threads;

/// <summary>
/// Does the work of a database's thread in one process. It advances the production <see cref="StepBatch"/> one stage at a time, so the event loop can run, and
/// the thread can hang or crash, before and during each command, before the publish, and before the batch is marked as done.
/// </summary>
internal sealed class SimulatedDatabaseThread : IBatchPort
{
    private const double HangChance = 0.004, LateChance = 0.2, EarlyPublishChance = 0.1;

    private readonly SimulatedWorld _world;
    private readonly RunPlan _plan;
    private readonly SimulatedNode _node;

    /// <summary>The longest time between two stages while faults are injected.</summary>
    private readonly TimeSpan _lagMax;
    private DeterministicRandom _random;
    private StepBatch? _batch;
    private TimeSpan _submittedAt;

    /// <summary>When the running command ends, or null if none has begun.</summary>
    private TimeSpan? _commandEndsAt;
    private bool _isAdvancing, _isScheduled;

    public SimulatedDatabaseThread(SimulatedWorld world, RunPlan plan, SimulatedNode node)
    {
        (_world, _plan, _node) = (world, plan, node);
        _random = new RandomStreams(plan.Seed).Of(Concern.DatabaseThread, node.Position, node.IncarnationNumber);
        _lagMax = plan.Node.Raft.ElectionTimeoutMin / (8 << (int)_random.Next(8));
        Reader = new DatabaseReader(world, node, new DeterministicRandom(_random.NextUInt64()));
    }

    /// <summary>The database, or null before the process has created it.</summary>
    public ThreadedMachine? Machine { get; set; }

    public DatabaseReader Reader { get; }

    public TimeSpan HangsUntil { get; set; }

    /// <summary>The entry of the running command if that never ends, and otherwise null.</summary>
    public long? EndlessIndex => _commandEndsAt == TimeSpan.MaxValue ? _batch!.Steps[_batch.Position].Step.Index : null;

    /// <summary>Whether the thread has a batch, and the caller is not the thread.</summary>
    public bool ExcludesCaller => _batch is not null && !_isAdvancing;

    /// <summary>Whether the command that is ending tests for an interruption. A short one may miss it.</summary>
    public bool Polls { get; private set; }

    private TimeSpan Now => _world.Queue.Now;

    private bool HasFaults => !_world.IsSettled && _plan.Application.SlowWritePercent > 0;

    private bool IsBlocked => Now < HangsUntil || Now < _commandEndsAt;

    public void Submit(StepBatch batch)
    {
        Invariant.Holds(_batch is null, "a database has one batch at a time (U21)", _node.Id, batch.Steps.Length);
        (_batch, _submittedAt) = (batch, Now);

        // The thread can get anywhere before the event loop's pass ends.
        if (_random.Chance(0.1)) AdvanceWhile(chance: 0.9);
        Schedule();
    }

    public bool Wait(StepBatch batch, TimeSpan? timeout)
    {
        if (timeout is null) HangsUntil = TimeSpan.Zero;
        if (!batch.IsDone) AdvanceWhile(chance: timeout is null || !HasFaults || _random.Chance(0.5) ? 1 : 0.5);
        if (batch.IsDone) return true;
        Invariant.Holds(timeout is not null, "the event loop waits without a timeout only for an aborted batch (U21)", _node.Id, batch.Position);
        _node.BlockLoop(until: _submittedAt + timeout!.Value);
        return false;
    }

    /// <returns>True if the event loop must be woken.</returns>
    public bool OnDue()
    {
        _isScheduled = false;
        if (_batch is not null && TryAdvance()) AdvanceWhile(chance: 0.5);
        if (_batch is not null) Schedule();
        return _batch is null;
    }

    public bool PublishesEarly() => _node.Node is { Raft.IsRoomShort: true } || (_isAdvancing && _random.Chance(EarlyPublishChance));

    public void OnCapturedDuringBatch() => _world.Contents.Add(Quantity.CapturesDuringBatches);

    private void AdvanceWhile(double chance)
    {
        while (_random.Chance(chance) && TryAdvance())
        {
        }
    }

    /// <returns>False if the thread is blocked, or the batch is done.</returns>
    private bool TryAdvance()
    {
        StepBatch batch = _batch!;
        if (Now < HangsUntil || (batch.Stage == BatchStage.Executing && !TryEndCommand(batch))) return false;
        if (batch.HasEnded)
        {
            batch.MarkDone();
            _batch = null;
            return false;
        }

        bool publishes = batch is { Stage: BatchStage.Publishing, Position: > 0 };
        _isAdvancing = true;
        batch.Advance(() => _random.Chance(LateChance));
        (_isAdvancing, Polls) = (false, false);
        if (publishes && batch.Failure is null) _node.Home.Machine!.OnPublished(_node.Id, batch.Steps[batch.Position - 1].Step.Index, Machine!);
        return true;
    }

    private bool TryEndCommand(StepBatch batch)
    {
        if (batch.HasEnded) return true;
        _commandEndsAt ??= Now + (_world.CommandDurations.Of(batch.Steps[batch.Position].Step) * (0.25 + (2 * _random.NextDouble()))) ?? TimeSpan.MaxValue;
        bool isUnfinished = Now < _commandEndsAt;
        if (isUnfinished && !Machine!.IsInterrupted!()) return false;
        (Polls, _commandEndsAt) = (isUnfinished || _random.Chance(0.5), null);
        return true;
    }

    private void Schedule()
    {
        if (_isScheduled) return;
        _isScheduled = true;
        TimeSpan timeout = _plan.Node.Raft.ElectionTimeoutMin;
        if (HasFaults && !IsBlocked && _random.Chance(HangChance)) HangsUntil = Now + _random.Between(TimeSpan.Zero, timeout * 8);
        TimeSpan delayMax = IsBlocked ? timeout / 4 : HasFaults ? _lagMax : timeout / 1024;
        _world.Queue.After(_random.Between(TimeSpan.Zero, delayMax), new SimulationEvent(EventKind.DatabaseWorks, _node.Position, _node.IncarnationNumber));
    }
}
