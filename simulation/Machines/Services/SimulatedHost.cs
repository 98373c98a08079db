using DEngine.Core.Nodes;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Services;
using DEngine.Simulation.Contents;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Machines.Services;

/// <summary>
/// Simulates the application that hosts the <see cref="AlarmService"/> of one process. It serves the run's event reader and, while its node is the leader, runs
/// the event handlers, each with the production <see cref="HandlerCursor"/>. Handling an event takes from one pass to the next, and sometimes fails. An
/// operator retries and drops commands that have thrown. With a <see cref="HostTenure"/>, handlers get events only during a tenure, and keep their cursors from
/// one tenure to the next, as in production.
/// </summary>
internal sealed class SimulatedHost(SimulatedWorld world, SimulatedNode node, ServiceCore service, HostTenure? tenure, DeterministicRandom random)
{
    private const double ReadChance = 0.03, SlowReadChance = 0.002, FailureChance = 0.15;

    /// <summary>The maximum number of consecutive failures of a handler. The pause doubles with each failure, and must not outlast a run.</summary>
    private const int FailuresInARowMax = 3;

    private DeterministicRandom _random = random;
    private Handler[] _handlers = [];
    private long _term;

    /// <summary>
    /// The probability in each pass that the operator resolves a failure. In some terms, the operator is so slow that failed timers exceed their limit.
    /// </summary>
    private double _resolveChance;

    /// <summary>The operator's last admin request, which may be sent again.</summary>
    private ServiceCommand.Resolve? _lastResolve;

    private StateMachineChecker MachineChecker => world.Machine!;

    /// <summary>Runs the application. Call it before each pass of the node.</summary>
    public void Run()
    {
        Node running = node.Node!;
        if (_random.Chance(node.Inputs.UsesAllOptions ? SlowReadChance : ReadChance)) ServeReader();
        if (tenure is { IsActive: false }) Array.ForEach(_handlers, Cancel);
        if (!node.IsLeader) return;
        if (_term != running.Raft.Term)
        {
            _term = running.Raft.Term;
            if (tenure is null || _handlers.Length == 0)
                _handlers = Array.ConvertAll(service.Setup.Handlers, id => new Handler(id, new HandlerCursor(service, id)));
            _resolveChance = _random.Chance(0.5) ? 0.002 : 0.03;
        }

        if (!world.IsSettled && _random.Chance(_resolveChance)) Resolve();
        if (!world.IsSettled && node.Inputs.UsesAllOptions && _random.Chance(node.OwnReplica!.Record.Halts.Count > 0 ? 0.05 : 0.001)) SkipByMistake();
        if (tenure is { HasStopped: true }) return;
        foreach (Handler handler in _handlers)
        {
            Finish(handler);
            if (tenure?.IsActive ?? true) Begin(handler);
            if (!node.IsInProgress(handler.Report) && handler.Cursor.Progress is { } progress) handler.Report = node.Submit(node.OwnReplica!, progress);
        }
    }

    private void Resolve()
    {
        if (service.Published.Failed.ToArray() is not [_, ..] failed) return;
        if (_lastResolve is null || _random.Chance(0.8)) _lastResolve = new(failed[_random.Next(failed.Length)].Index, IsRetry: _random.Chance(0.7));
        node.Submit(node.OwnReplica!, _lastResolve);
        world.Contents.Add(Quantity.ResolvedFailures);
    }

    /// <summary>Asks to skip an entry that cannot have halted the service, which must be rejected.</summary>
    private void SkipByMistake()
    {
        var skip = new MachineControl.Skip(MachineDefinition.Name, _random.Chance(0.5) ? 0 : int.MaxValue);
        node.SubmitOperation(new HostOperation(skip.ToBytes(), AlarmService.CallTimeout, SkipChecker.OnMistakenSkip));
    }

    private void ServeReader()
    {
        SimulatedEventReader reader = MachineChecker.Reader;

        // A reader of a rare event often finds that its position has been dropped, although it has missed nothing.
        if (node.Inputs.UsesAllOptions) reader.OnlyType = _random.Chance(0.7) ? nameof(AlarmService.Raised) : null;
        EventPage page = service.Published.Events.Read(reader.Position, reader.IsVisible, bytesMax: 1 + (int)_random.Next(1_000));
        reader.OnPage(page, MachineChecker.EventsOf(node.Branch));
        if (page.Events.Count > 0) world.Contents.Add(Quantity.EventPages);
    }

    private void Begin(Handler handler)
    {
        if (handler.Cursor.Next() is not { } next || node.Now < handler.Cursor.RetryAt) return;
        MachineChecker.Deliveries.OnGiven(handler.Id, next, MachineChecker.EventsOf(node.Branch));
        handler.Given = next;
    }

    /// <summary>Cancels a handler, which may still complete its current event.</summary>
    private void Cancel(Handler handler)
    {
        if (handler.Given is not null && _random.Chance(0.5)) Finish(handler);
        handler.Given = null;
    }

    private void Finish(Handler handler)
    {
        if (handler.Given is not { } given) return;
        handler.Given = null;
        if (!world.IsSettled && handler.Cursor.Failures < FailuresInARowMax && _random.Chance(FailureChance))
        {
            handler.Cursor.OnFailed(node.Now);
            return;
        }

        MachineChecker.Deliveries.OnHandled(handler.Id, given);
        handler.Cursor.OnHandled();
        world.Contents.Add(Quantity.HandledEvents);
    }

    private sealed record Handler(HandlerId Id, HandlerCursor Cursor)
    {
        /// <summary>The event that the handler is processing.</summary>
        public StoredEvent? Given { get; set; }

        /// <summary>The token of the handler's last progress report.</summary>
        public ulong Report { get; set; }
    }
}
