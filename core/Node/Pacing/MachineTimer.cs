using DEngine.Core.Nodes;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Client;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Services;

namespace DEngine.Core.Pacing;

/// <summary>
/// Times the application's code on the loop. A pass spends one slice, a quarter of the heartbeat interval, in <c>Apply</c> and one in <c>CanApply</c>; the
/// remaining work waits for the next pass. The clock is not read for store commands. Without a clock, nothing is timed and nothing waits.
/// </summary>
internal sealed class MachineTimer(NodeOptions options, Func<TimeSpan>? clock, IMachineCallWatcher? watcher)
{
    /// <summary>Limits the number of names that are timed, because a peer can forward commands under any name.</summary>
    private const int MachinesMax = 256;

    private readonly List<MachineCost> _named = [];
    private readonly MachineCost? _unnamed = options.TimesUnnamedCommands ? new MachineCost("", [], options) : null;
    private TimeSpan _applying;
    private TimeSpan _checking;

    /// <summary>The latest reading of the clock.</summary>
    private TimeSpan _readAt;

    /// <summary>Whether the loop has just applied a timed command. Its end is then the start of the next command, which saves reading the clock.</summary>
    private bool _followsCommand;

    public TimeSpan Slice { get; } = options.Raft.HeartbeatInterval / 4;

    /// <summary>The ID of the session that this node uses for its own callers, or 0 if it has not sent a command yet.</summary>
    public ulong OwnSessionId { get; set; }

    public bool MayApply => _applying <= Slice;

    public bool MayCheck => _checking <= Slice;

    /// <summary>Returns the cost per command of the state machine that a command is for, or null if it is not timed.</summary>
    public MachineCost? CostOf(ClassifiedCommand command)
    {
        if (clock is null || command.Named.IsEmpty) return null;
        if (command.Kind == CommandKind.Store) return _unnamed;
        foreach (MachineCost known in _named)
        {
            if (command.Named.StartsWith(known.Prefix)) return known;
        }

        if (_named.Count == MachinesMax) return null;
        _named.Add(new MachineCost(command.Name, command.Named[..^command.Body.Length].ToArray(), options));
        return _named[^1];
    }

    /// <summary>Restarts both time slices.</summary>
    public void Renew() => (_applying, _checking, _followsCommand) = (TimeSpan.Zero, TimeSpan.Zero, false);

    /// <summary>Calls <see cref="Applier.Apply"/> and times it.</summary>
    public ApplyStatus Apply(Applier applier, in Entry entry, out ReadOnlySpan<byte> reply)
    {
        var command = new UnwrappedCommand(entry);
        if (CostOf(command.Classified) is not { } cost)
        {
            _followsCommand = false;
            return applier.Apply(entry, out reply);
        }

        // A control command, such as a version upgrade, carries the name of its state machine in its body.
        var control = MachineControl.TryRead(command.Marked) as MachineControl.OfMachine;
        string member = control is MachineControl.Raise ? nameof(IVersionedStateMachine.OnVersionRaised) : nameof(IStateMachine.Apply);
        Begin(member, entry.Index, control?.Name ?? NameOf(cost), readsClock: !_followsCommand);
        ApplyStatus status = applier.Apply(entry, out reply);
        TimeSpan took = End();
        (_applying, _followsCommand) = (_applying + took, true);
        if (status != ApplyStatus.Applied) return status;
        (int commands, ulong session) = (command.Classified.Count, command.Envelope.SessionId);
        cost.Add(took, commands);
        if (session != 0) cost.Use.OnApplied(commands, isOwn: session == OwnSessionId);
        return status;
    }

    /// <summary>Calls <see cref="Applier.RejectionOf"/> and times it.</summary>
    public Rejection? RejectionOf(Applier applier, in UnwrappedCommand command, MachineCost? cost)
    {
        if (cost is null) return applier.RejectionOf(command);
        Begin(nameof(IStateMachine.CanApply), index: 0, NameOf(cost));
        Rejection? rejection = applier.RejectionOf(command);
        _checking += End();
        return rejection;
    }

    /// <summary>Lets a replica that is catching up replay logged commands for one slice, but no more of them than a pass applies entries.</summary>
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
