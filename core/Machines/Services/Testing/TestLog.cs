using System.Buffers;
using System.Runtime.ExceptionServices;
using DEngine.Core.StateMachine.Named;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Services;

/// <summary>
/// Stands in for the cluster in a <see cref="ServiceTest{TState}"/>. It gives each entry an index and a time, and proposes the entries that become due as time
/// passes.
/// </summary>
internal sealed class TestLog : IStateMachineObserver
{
    /// <summary>The maximum number of entries at one instant. More than this indicates a timer that keeps rescheduling itself for a time in the past.</summary>
    private const int EntriesAtOnceMax = 100_000;

    private static readonly TimeSpan Millisecond = TimeSpan.FromMilliseconds(1);

    private readonly List<IEvent> _events = [];
    private readonly EventBuffer _buffer;
    private MemberDefaults _defaults;
    private long _index;
    private int _version;

    public TestLog(IVersionedStateMachine machine, ServiceTime start)
    {
        _buffer = new EventBuffer(this);
        (Machine, Core, _defaults) = (machine, Adopt(machine), ((IDescribedStateMachine)machine).FindDefaults());
        (_version, Now, TargetTime) = (machine.Version, start, start);
    }

    public IVersionedStateMachine Machine { get; private set; }

    public ServiceCore Core { get; private set; }

    public ServiceTime Now { get; private set; }

    /// <summary>The time to which the test has advanced the clock. <see cref="Now"/> is one millisecond later if a timer has fired at that time.</summary>
    public ServiceTime TargetTime { get; private set; }

    public bool ReloadsState { get; set; } = true;

    public IReadOnlyList<IEvent> Events => _events;

    public ServiceReply Apply(ServiceCommand entry, string? caller = null)
    {
        ServiceReply reply = ApplyOnly(entry, caller);
        Reload();
        return reply;
    }

    public void Advance(TimeSpan time, bool withTimers)
    {
        ServiceTime aim = TargetTime.Add(Checked(time));
        for (int atOnce = 0; withTimers && NextUpTo(aim) is { } next;)
        {
            atOnce = next == Now ? atOnce + 1 : 0;
            if (atOnce > EntriesAtOnceMax)
                throw new InvalidOperationException(
                    $"{EntriesAtOnceMax} timers fired without the clock advancing. Check for a timer that keeps rescheduling itself for a time in the past.");
            (Now, TargetTime) = (next, next.Elapsed < aim.Elapsed ? next : aim);
            _ = ApplyOnly(new DueEntries(Core, Now).Take(1).Single(), caller: null);
        }

        (Now, TargetTime) = (Now.Elapsed > aim.Elapsed ? Now : aim, aim);
        Reload();
    }

    public void MoveDate(TimeSpan time)
    {
        long ms = (long)Checked(time).TotalMilliseconds;
        (Now, TargetTime) = (Now with { DateMs = Now.DateMs + ms }, TargetTime with { DateMs = TargetTime.DateMs + ms });

        // A new term begins after an outage.
        if (ms > 0) (Core.TermStartIndex, Core.TermDateOffsetMs) = (_index + 1, Now.DateOffsetMs);
    }

    public void Replace(IVersionedStateMachine machine)
    {
        MemberDefaults defaults = ((IDescribedStateMachine)machine).FindDefaults();
        string? obstacle = machine.Version < _version
            ? $"the service has been upgraded to version {_version}, but this code has version {machine.Version}"
            : defaults.DifferenceFrom(_defaults.Declared);
        if (obstacle is not null)
            throw new InvalidOperationException(
                $"A node with this code would halt: {obstacle}. A halted service stops applying commands. See docs/guides/releases.md.");
        ServiceCore core = Adopt(machine);
        (core.TermStartIndex, core.TermDateOffsetMs) = (Core.TermStartIndex, Core.TermDateOffsetMs);
        CopyState(machine);
        (Machine, Core, _defaults) = (machine, core, defaults);
    }

    public void RaiseVersion()
    {
        if (Machine.Version == _version) return;
        (int previous, _version) = (_version, Machine.Version);
        Machine.OnVersionRaised(previous, NextContext());
        Publish();
        Reload();
    }

    void IStateMachineObserver.OnEvent(StateMachineEvent emitted)
    {
    }

    void IStateMachineObserver.OnRestored()
    {
    }

    void IStateMachineObserver.OnFailed(long index, Exception failure)
    {
    }

    private static ServiceCore Adopt(IStateMachine service) => ((IServiceHolder)service).Service.IsAdopted
        ? throw new ArgumentException("This instance of the service is already in use. Create a new instance.", nameof(service))
        : ServiceCore.Adopt(service)!;

    private TimeSpan Checked(TimeSpan time) =>
        time >= TimeSpan.Zero && time.Ticks % Millisecond.Ticks == 0 && time < EntryStamp.TimeMax - Now.Elapsed
            && time.TotalMilliseconds < EntryDate.MsMax - Now.DateMs ? time
        : throw new ArgumentOutOfRangeException(nameof(time), time,
            "The time must be zero or more, in whole milliseconds, and must not advance the clock beyond the maximum that a cluster supports.");

    /// <summary>
    /// Returns the time at which the next entry is due, or null if that is after the target time. A delay that ends exactly at the target is due one
    /// millisecond later, and is still included.
    /// </summary>
    private ServiceTime? NextUpTo(ServiceTime aim)
    {
        if (new DueEntries(Core, Now).Left is not { } left) return null;
        TimeSpan reach = aim.Elapsed - Now.Elapsed;
        if (left <= TimeSpan.Zero) return Now;

        // The date is held at the target time, so only a delay can be due.
        return left <= reach || (left == reach + Millisecond && new DueEntries(Core, aim with { Elapsed = aim.Elapsed + Millisecond }).Left <= TimeSpan.Zero)
            ? Now.Add(left)
            : null;
    }

    private ApplyContext NextContext() =>
        new(++_index, Term: 1, Now.Elapsed) { Level = FeatureLevel.Newest, Version = _version, DateMs = Now.DateMs, History = 1, Events = _buffer };

    private ServiceReply ApplyOnly(ServiceCommand entry, string? caller)
    {
        var reply = new ArrayBufferWriter<byte>();
        _buffer.OnApplying();
        Core.Apply(NextContext() with { Caller = caller }, entry.EncodeBody(), reply);
        Publish();
        if (_buffer.Failure is { } failure) ExceptionDispatchInfo.Throw(failure);
        return ServiceReply.TryRead(reply.WrittenMemory)!.Value;
    }

    private void Publish()
    {
        Machine.Publish(_index);
        _buffer.Drop();
        _events.AddRange([.. Core.Applied.Events.After(_events.Count).Select(stored => (IEvent)Core.EmittedType(stored.Name).Format.Read(stored.Json.Span)!)]);
    }

    private void Reload()
    {
        if (ReloadsState) CopyState(Machine);
    }

    private void CopyState(IStateMachine to)
    {
        IStateRestore restore = to.BeginRestore();
        var piece = new ArrayBufferWriter<byte>();
        using (IStateCapture capture = Machine.Capture())
        {
            for (; capture.WriteNext(piece); piece.ResetWrittenCount()) restore.Read(piece.WrittenSpan);
        }

        to.Restore(restore, _index);
    }
}
