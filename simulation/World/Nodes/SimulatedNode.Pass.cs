using System.Text;
using DEngine.Core.Nodes;
using DEngine.Core.Pacing;
using DEngine.Core.Raft;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.Workload;

namespace DEngine.Simulation.World.Nodes;

/// <summary>
/// What happens around and inside a pass. Inputs are processed when they arrive, and the pass itself is the production code. At each point in the pass, other
/// nodes may continue and callers' threads may read.
/// </summary>
internal sealed partial class SimulatedNode : IPassPort
{
    /// <summary>One in this many check jobs finishes only after the event loop has stopped waiting for it.</summary>
    private const int LateCheckSpacing = 64;

    private readonly Dictionary<long, CheckJob> _checks = [];
    private long _checkCount;
    private NodePass? _pass;
    private ThreadReadStep? _threadRead;
    private SlowReaders? _slowReaders;
    private SimulatedHeap? _heap;
    private bool _isInPass;
    private int _reached;
    private int _readsToAsk;

    /// <summary>The true time at which the last pass that found the lease valid began.</summary>
    private TimeSpan _leasedAt;

    /// <summary>Whether the event loop is in the middle of a pass, during which it accepts no input.</summary>
    public bool IsInPass => _isInPass;

    /// <summary>Performs a thread's read, either immediately or when a pass reaches the requested point.</summary>
    public void ReadOnThread(ThreadReadStep read)
    {
        if (read.Point == PassPoint.Rest) _world.ReadOnThread(this, read);
        else _threadRead = read;
    }

    /// <summary>
    /// Returns whether the read gate admits a thread's read. The gate must return the record that the store has. The caller checks the store's value itself.
    /// </summary>
    public bool ReadThroughGate(ThreadReadStep read)
    {
        byte[] key = Encoding.UTF8.GetBytes(read.Key);
        if (_store!.Inner.Store is not KeyValueStore store || Running.IsStoreReleased)
            return Running.Gate.Admits(read.Consistency, Now) && ReadsFromPages(key);
        if (!Running.Gate.TryGet(store, read.Consistency, Now, key, out KeyValueRecord? given)) return false;
        if (!Running.Gate.Admits(read.Consistency, Now)) throw new ViolationException($"READ {Id} serves a {read.Consistency} read that its gate rejects");
        store.View().TryGet(key, out KeyValueRecord? shown);
        return given?.Digest() == shown?.Digest()
            ? true
            : throw new ViolationException($"READ the gate of {Id} returns a record for {read.Key} that differs from its store");
    }

    /// <summary>Returns whether a caller's thread can read a key's value. If it can, the value must be the one that the checkers see.</summary>
    private bool ReadsFromPages(byte[] key)
    {
        if (Running.IsStoreReleased) return ServesWhileReleased(key) ? throw new ViolationException($"READ {Id} serves a read from a released store") : false;
        if (Pages is not { } pages) return true;
        if (!pages.TryRead(key, out KeyValueRecord? given))
            return MayEncounterCorruption
                ? false
                : throw new ViolationException($"PAGE {Id} cannot read a value, although nothing is corrupted: {pages.Store.Corruption}");
        _ = _store!.Inner.NewestView().TryGet(key, out KeyValueRecord? shown);
        return given?.Digest() == shown?.Digest() ? true : throw new ViolationException($"PAGE {Id} serves a value that differs from the one it wrote");
    }

    private bool ServesWhileReleased(byte[] key)
    {
        try
        {
            _ = ((IKeyValueReader)Store).TryGet(key, out _);
            return true;
        }
        catch (StoreReleasedException)
        {
            return false;
        }
    }

    /// <summary>Requests a linearizable read in each of the given number of passes.</summary>
    public void AskForReads(int passes)
    {
        _readsToAsk = passes;
        OnInput();
    }

    public void OnChecked(long number)
    {
        _checks.Remove(number, out CheckJob? job);
        job!.Run();
        Running.OnChecked(job);
        OnInput();
    }

    public void OnPump()
    {
        _pumpScheduled = false;
        if (_readsToAsk > 0 && IsLeader)
        {
            _readsToAsk--;
            AskForRead(ReadConsistency.Linearizable);
        }

        _slowReaders!.BeforePass();
        if (Running.Machines is { } machines) _heap?.BeforePass(machines);
        OperateMachine();
        if (_operations!.CancelDue()) _world.Contents.Add(Quantity.CanceledOperations);
        (long applied, long logged) = (Running.AppliedIndex, Running.Raft.Log.LastIndex);
        TimeSpan now = Now;
        TimeSpan began = _world.Queue.Now;
        int halts = FollowerHalts;
        _isInPass = true;
        _reached = 0;
        if (Running.Raft.HoldsLeaseAt(now)) _leasedAt = began;
        bool mustCampaign = !IsWitness && MembershipChecker.MustCampaign(Running.Raft, now);
        _behavior!.Begin(now);
        _administration!.BeforePass(now);
        if (Running.Archive is not null) _world.Archive!.Checker.BeforePass(this);
        Pages?.IsOnLoop = true;
        _pass!.Run();
        Pages?.IsOnLoop = false;
        if (Running.Raft.HoldsLeaseAt(now)) _leasedAt = began;
        _behavior.OnPass();
        _operations.OnPassEnded();
        Home.Times.Observe(this, began);
        _administration.OnPass();
        if (mustCampaign && Running.Raft.Role == Role.Follower)
        {
            throw new ViolationException(
                $"LIVE {Id} lets its election timeout pass, although it may be the only node that can be elected; the members are {Running.Raft.Membership}");
        }
        if (_plan.Clocks.IsBounded && HasOwnDirectory && _world.Queue.Now == began) _world.Tenures.Observe(this, began);
        _isInPass = false;
        _isDropDue = false;
        NoticeDeadlines(logged);
        if (IsLeader && FollowerHalts > halts) _world.OnMoment(this, Moment.Halt);
        _host.Caller?.Ages.OnPass(began);
        _lateness!.OnPass(Home.Machine is { MayRunTimersAndCalls: true } ? OwnReplica : null, id => _host.Caller?.HasOutcome(id) == true, now);
        if (IsWitness && Running.AppliedIndex > applied) _world.Contents.Add(Quantity.WitnessPasses);
        if (_applicationClock is { } clock) BusyUntil = _world.Queue.Now + clock.TakeSlowTime();

        // A slow check of a command is work, even if it ends in a rejection that no port sees. The writes behind it then wait for another pass.
        if (_applicationClock is not null && BusyUntil > _world.Queue.Now) _world.Passes.OnEffect(Position);
        _world.Passes.OnPass(Position, Running, applied, now);
        _world.Limits.OnPass(Running);
        Home.Rounds.OnPass(Position, Running, began);
        ScheduleWake();
        CheckWakefulness();
    }

    void IPassPort.TakeArrivals()
    {
    }

    void IPassPort.StepArrivals(TimeSpan now)
    {
    }

    void IPassPort.FlushLinks()
    {
    }

    void IPassPort.WakeCallers()
    {
    }

    /// <summary>Schedules a pass after an input has arrived.</summary>
    private void OnInput()
    {
        _behavior!.OnInput(Now);
        Home.Times.Observe(this, _world.Queue.Now);
        _world.Passes.OnInput(Position);
        SchedulePump();
    }

    /// <summary>Schedules a check job. Jobs take different amounts of time, so that they overtake each other.</summary>
    private void SubmitCheck(CheckJob job)
    {
        _checks[++_checkCount] = job;
        TimeSpan time = _checkCount % LateCheckSpacing == 0 ? 2 * (job.DueAt - Now) : PassTime * (_checkCount % 4);
        _world.Queue.After(time < TimeSpan.Zero ? TimeSpan.Zero : time,
            new SimulationEvent(EventKind.Checked, Position, IncarnationNumber, Number: _checkCount));
    }

    private void BeginPasses()
    {
        _checks.Clear();
        _pass = new NodePass(Running, this);
        _isInPass = false;
        _threadRead = null;
        _readsToAsk = 0;
        _store!.Reached = Reach;
        _slowReaders = new SlowReaders(_world, _plan, this);
        _heap = _plan.Workload.Inputs.HeapBytes > 0 ? new SimulatedHeap(_world, _plan, Position) : null;
        Running.CredentialSharing.Proofs.UnixMs = () => WallClocks.TrueDateMsAt(_world.Queue.Now);
        if (_plan.Views.RetainedBytesMax > 0) Running.ViewBudget?.BytesMax = _plan.Views.RetainedBytesMax;
    }

    /// <summary>Runs the thread read that is waiting for this point in the pass, if there is one.</summary>
    private void Reach(PassPoint point)
    {
        if (!_isInPass || _threadRead is not { } read || read.Point != point || ++_reached < read.Count) return;
        _threadRead = null;

        // The read would stall the event loop, and the faults have ended.
        if (_world.IsSettled) return;

        // The node's other threads keep running during the stall.
        Pages?.IsOnLoop = false;
        _world.ReadOnThread(this, read);
        Pages?.IsOnLoop = _isInPass;
    }
}
