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
/// What happens around and inside a pass. What has arrived was stepped when it arrived; the pass itself is the one of production. At each of its steps others
/// may go on, and callers' threads read.
/// </summary>
internal sealed partial class SimulatedNode : IPassPort
{
    /// <summary>One in so many jobs of checks comes back after the loop has stopped waiting for it.</summary>
    private const int LateCheckSpacing = 64;

    private readonly Dictionary<long, CheckJob> _checks = [];
    private long _checkCount;
    private NodePass? _pass;
    private ThreadReadStep? _threadRead;
    private SlowReaders? _slowReaders;
    private bool _isInPass;
    private int _reached;
    private int _readsToAsk;

    /// <summary>When the last pass began that found the lease valid; on true time.</summary>
    private TimeSpan _leasedAt;

    /// <summary>The loop is held up in the middle of a pass, and takes no input.</summary>
    public bool IsInPass => _isInPass;

    /// <summary>A thread reads: at once, or when a pass comes to where it is to.</summary>
    public void ReadOnThread(ThreadReadStep read)
    {
        if (read.Point == PassPoint.Rest) _world.ReadOnThread(this, read);
        else _threadRead = read;
    }

    /// <summary>Whether the gate admits a thread's read. It must give what the store shows; that is judged by the caller.</summary>
    public bool ReadThroughGate(ThreadReadStep read)
    {
        byte[] key = Encoding.UTF8.GetBytes(read.Key);
        if (_store!.Inner.Store is not KeyValueStore store || Running.IsStoreReleased)
            return Running.Gate.Admits(read.Consistency, Now) && ReadsFromPages(key);
        if (!Running.Gate.TryGet(store, read.Consistency, Now, key, out KeyValueRecord? given)) return false;
        if (!Running.Gate.Admits(read.Consistency, Now)) throw new ViolationException($"READ {Id} serves a {read.Consistency} read that its gate refuses");
        store.View().TryGet(key, out KeyValueRecord? shown);
        return given?.Digest() == shown?.Digest() ? true : throw new ViolationException($"READ the gate of {Id} gives another record for {read.Key} than its store has");
    }

    /// <summary>Whether a caller's thread can read a key's value. If it can, that is the one which the checkers see.</summary>
    private bool ReadsFromPages(byte[] key)
    {
        if (Running.IsStoreReleased) return ServesWhileReleased(key) ? throw new ViolationException($"READ {Id} serves a read from a released store") : false;
        if (Pages is not { } pages) return true;
        if (!pages.TryRead(key, out KeyValueRecord? given))
            return MayMeetDamage ? false : throw new ViolationException($"PAGE {Id} cannot read a value, and nothing is damaged: {pages.Store.Damage}");
        _ = _store!.Inner.NewestView().TryGet(key, out KeyValueRecord? shown);
        return given?.Digest() == shown?.Digest() ? true : throw new ViolationException($"PAGE {Id} serves another value than it has written");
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

    /// <summary>A read in each of so many passes.</summary>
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
        _conduct!.Begin(now);
        _administration!.BeforePass(now);
        if (Running.Archive is not null) _world.Archive!.Checker.BeforePass(this);
        Pages?.IsOnLoop = true;
        _pass!.Run();
        Pages?.IsOnLoop = false;
        if (Running.Raft.HoldsLeaseAt(now)) _leasedAt = began;
        if (Faults.AreReadsFailing || Pages?.Store.HasFailedReads == true) _conduct.OnReadsFailing();
        _conduct.OnPass();
        _operations.OnPassEnded();
        Home.Times.Look(this, began);
        _administration.OnPass();
        if (mustCampaign && Running.Raft.Role == Role.Follower)
            throw new ViolationException($"LIVE {Id} lets its election timeout pass, and may be the only node that can be elected; the members are {Running.Raft.Membership}");
        if (_plan.Clocks.IsBounded && HasOwnDirectory && _world.Queue.Now == began) _world.Tenures.Look(this, began);
        _isInPass = false;
        _isDropDue = false;
        NoticeDeadlines(logged);
        if (IsLeader && FollowerHalts > halts) _world.OnMoment(this, Moment.Halt);
        _host.Caller?.Ages.OnPass(began);
        _lateness!.OnPass(Home.Machine is { MayWorkUnasked: true } ? OwnReplica : null, id => _host.Caller?.HasOutcome(id) == true, now);
        if (IsWitness && Running.AppliedIndex > applied) _world.Contents.Add(Quantity.WitnessPasses);
        _world.Passes.OnPass(Position, Running, applied, now);
        _world.Limits.OnPass(Running);
        Home.Rounds.OnPass(Position, Running, began);
        if (_applicationClock is { } clock) BusyUntil = _world.Queue.Now + clock.TakeSlowTime();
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

    /// <summary>Something has come in: a pass follows.</summary>
    private void OnInput()
    {
        _conduct!.OnInput(Now);
        Home.Times.Look(this, _world.Queue.Now);
        _world.Passes.OnInput(Position);
        SchedulePump();
    }

    /// <summary>Jobs take different times, so they overtake each other.</summary>
    private void SubmitCheck(CheckJob job)
    {
        _checks[++_checkCount] = job;
        TimeSpan time = _checkCount % LateCheckSpacing == 0 ? 2 * (job.DueAt - Now) : PassTime * (_checkCount % 4);
        _world.Queue.After(time < TimeSpan.Zero ? TimeSpan.Zero : time, new SimulationEvent(EventKind.Checked, Position, Life, Number: _checkCount));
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
        if (_plan.Views.RetainedBytesMax > 0) Running.ViewBudget?.BytesMax = _plan.Views.RetainedBytesMax;
    }

    /// <summary>The pass has come to a point: what waits for it happens.</summary>
    private void Reach(PassPoint point)
    {
        if (!_isInPass || _threadRead is not { } read || read.Point != point || ++_reached < read.Count) return;
        _threadRead = null;

        // It would hold the loop up, and nothing goes wrong any more.
        if (_world.IsSettled) return;

        // Other threads of the node go on meanwhile.
        Pages?.IsOnLoop = false;
        _world.ReadOnThread(this, read);
        Pages?.IsOnLoop = _isInPass;
    }
}
