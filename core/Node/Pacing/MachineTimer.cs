using DEngine.Core.Nodes;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Client;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Services;

namespace DEngine.Core.Pacing;

/// <summary>
/// Times the application's code on the loop. A pass spends one slice, a quarter of the heartbeat interval, in <c>Apply</c> and one in <c>CanApply</c>; the rest
/// waits for the next pass. A command of the store reads no clock. Without a clock nothing is timed, and nothing waits.
/// </summary>
internal sealed class MachineTimer(NodeOptions options, Func<TimeSpan>? clock, IMachineCallWatcher? watcher)
{
    /// <summary>A peer can forward commands under any name. Further names are not timed.</summary>
    private const int MachinesMax = 256;

    private static readonly int NameHeaderBytes = MachineName.ToPrefix("a").Length - 1;

    private readonly List<MachineCost> _named = [];
    private readonly MachineCost? _unnamed = options.TimesUnnamedCommands ? new MachineCost("", [], options) : null;
    private TimeSpan _applying;
    private TimeSpan _checking;

    /// <summary>The latest reading of the clock.</summary>
    private TimeSpan _readAt;

    /// <summary>The loop has just applied a timed command. Its end is the start of the next one, which saves a reading of the clock.</summary>
    private bool _followsCommand;

    public TimeSpan Slice { get; } = options.Raft.HeartbeatInterval / 4;

    /// <summary>The ID of the session that this node uses for its own callers, or 0 if it has not sent a command yet.</summary>
    public ulong OwnSessionId { get; set; }

    public bool MayApply => _applying <= Slice;

    public bool MayCheck => _checking <= Slice;

    /// <summary>The cost of the state machine that a log entry's payload is for; null: it is not timed.</summary>
    public MachineCost? CostOf(ReadOnlySpan<byte> payload) => CostOf(payload, out _);

    /// <summary>Returns the cost per command of the state machine that a log entry's payload is for, or null if it is not timed.</summary>
    /// <param name="payload">The payload, including its session envelope.</param>
    /// <param name="commands">The number of commands in the entry, which is 1 unless it is a batch.</param>
    public MachineCost? CostOf(ReadOnlySpan<byte> payload, out int commands)
    {
        commands = 1;
        if (clock is null || payload.Length <= SessionEnvelope.HeaderSize) return null;
        bool hasBody = ServiceCommand.TryFind(payload[SessionEnvelope.HeaderSize..], out ReadOnlySpan<byte> command);
        if (!NamePrefix.IsIn(command)) return _unnamed;
        if (hasBody) commands = CommandCountOf(NamePrefix.After(command));
        foreach (MachineCost known in _named)
        {
            if (command.StartsWith(known.Prefix)) return known;
        }

        if (_named.Count == MachinesMax) return null;
        string name = MachineName.Of(command)!;
        _named.Add(new MachineCost(name, command[..(NameHeaderBytes + name.Length)].ToArray(), options));
        return _named[^1];
    }

    /// <summary>Both slices begin anew.</summary>
    public void Renew() => (_applying, _checking, _followsCommand) = (TimeSpan.Zero, TimeSpan.Zero, false);

    /// <summary><see cref="Applier.Apply"/>, timed.</summary>
    public ApplyStatus Apply(Applier applier, in Entry entry, out ReadOnlySpan<byte> reply)
    {
        if (entry.Kind != EntryKind.Command || CostOf(entry.Payload.Span, out int commands) is not { } cost)
        {
            _followsCommand = false;
            return applier.Apply(entry, out reply);
        }

        MachineControl.OfMachine? control = ControlIn(entry.Payload.Span);
        string member = control is MachineControl.Raise ? nameof(IVersionedStateMachine.OnVersionRaised) : nameof(IStateMachine.Apply);
        Begin(member, entry.Index, control?.Name ?? NameOf(cost), readsClock: !_followsCommand);
        ApplyStatus status = applier.Apply(entry, out reply);
        TimeSpan took = End();
        (_applying, _followsCommand) = (_applying + took, true);
        if (status != ApplyStatus.Applied) return status;
        cost.Add(took, commands);
        if (SessionEnvelope.TryRead(entry.Payload.Span, out SessionEnvelope sent) && sent.SessionId != 0)
            cost.Use.OnApplied(commands, isOwn: sent.SessionId == OwnSessionId);
        return status;
    }

    /// <summary><see cref="Applier.RefusalOf"/>, timed.</summary>
    public Refusal? RefusalOf(Applier applier, in UnwrappedCommand command, MachineCost? cost)
    {
        if (cost is null) return applier.RefusalOf(command.Envelope);
        Begin(nameof(IStateMachine.CanApply), index: 0, NameOf(cost));
        Refusal? refusal = applier.RefusalOf(command.Envelope);
        _checking += End();
        return refusal;
    }

    /// <summary>Has a replica that catches up take steps for one slice, and at most as many as a pass applies.</summary>
    public void CatchUp(Replica replica, long appliedIndex)
    {
        TimeSpan spent = TimeSpan.Zero;
        for (int left = options.ApplyEntriesMax; left > 0 && spent <= Slice && replica.HasStepsToTake; left--)
        {
            Begin(nameof(IStateMachine.Apply), appliedIndex, replica.Name);
            replica.CatchUp();
            spent += End();
        }
    }

    /// <summary>Times a call of all state machines, until the result is disposed of. Calls do not nest.</summary>
    public Scope Time(string member, long index)
    {
        Begin(member, index, machine: null);
        return new Scope(this);
    }

    /// <summary>A command about a state machine, such as a raise, has the empty name in its prefix, and that of its state machine inside.</summary>
    private static MachineControl.OfMachine? ControlIn(ReadOnlySpan<byte> payload) =>
        MachineControl.TryRead(payload[SessionEnvelope.HeaderSize..]) as MachineControl.OfMachine;

    /// <summary>A malformed batch counts as one command until the leader rejects it.</summary>
    private static int CommandCountOf(ReadOnlySpan<byte> body) => CommandBatch.IsIn(body) ? Math.Max(1, CommandBatch.CountIn(body)) : 1;

    private static string? NameOf(MachineCost cost) => cost.Name.Length > 0 ? cost.Name : null;

    private void Begin(string member, long index, string? machine, bool readsClock = true)
    {
        if (clock is null) return;
        if (readsClock) _readAt = clock();
        watcher?.OnCall(new MachineCall(member, machine, index));
    }

    private TimeSpan End()
    {
        if (clock is null) return TimeSpan.Zero;
        TimeSpan calledAt = _readAt;
        _readAt = clock();
        TimeSpan took = _readAt - calledAt;
        watcher?.OnReturn(took);
        return took;
    }

    internal readonly ref struct Scope(MachineTimer timer)
    {
        public void Dispose() => timer.End();
    }
}
