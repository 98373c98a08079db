using System.Buffers;
using System.Text;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Services;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Machines.Catalog;
using DEngine.Simulation.Machines.Services;
using DEngine.Simulation.Machines.Transactions;
using DEngine.Simulation.Scenarios.Language;

namespace DEngine.Simulation.Machines;

/// <summary>
/// A replica that applies each step (a command, an entry for a service or a version upgrade) once, and is never restored from a snapshot. The model
/// checks its results, and the nodes are compared with it.
/// </summary>
internal sealed class ReferenceReplica(
    IStateMachine machine, Action<Applied<IStateMachine, byte[], byte[]>> model, EventKeyChecker keys, ExternalSystem outside)
    : IStateMachineObserver
{
    /// <summary>The failure name of a step that halts every node.</summary>
    public const string Halted = "Halted";

    private const int ShownMax = 200;

    private readonly ServiceCore? _service = ServiceCore.Adopt(machine);
    private readonly CommandScope _scope = new(service: null);
    private readonly List<long> _indexes = [];
    private readonly List<ReferenceStep> _steps = [];
    private readonly Dictionary<string, ReferenceStep> _calls = [];
    private readonly List<Applied<IStateMachine, byte[], byte[]>> _applied = [];
    private readonly List<StateMachineEvent> _emitted = [];

    public IStateMachine Machine => machine;

    /// <summary>The commands, fired timers, results of calls and queries that the model has accepted, in order.</summary>
    public IReadOnlyList<Applied<IStateMachine, byte[], byte[]>> Applied => _applied;

    public EventHistory Events { get; } = new();

    public ServiceData Data => _service?.Applied ?? ServiceData.Blank;

    public long LastIndex => _indexes.Count == 0 ? 0 : _indexes[^1];

    public static string Show(ReadOnlySpan<byte> bytes) => ProposalText.Show(bytes) is var text && text.Length > ShownMax ? text[..ShownMax] : text;

    public static string ShowReply(StepKind kind, ReadOnlyMemory<byte> reply) => kind == StepKind.Service && ServiceReply.TryRead(reply) is { } read
        ? read.Body.IsEmpty ? $"{read.Status}" : $"{read.Status} {Show(read.Body.Span)}"
        : Show(reply.Span);

    public static ulong DigestOf(IStateMachine machine)
    {
        // Its builds write different JSON, and equal JSON would not show that a restore has lost something.
        if (machine is ICatalogService catalog)
            return ExactDescription.HashOf(ExactDescription.Of(catalog.Contents with { IsTainted = false })) + machine.StateDigest;

        var hash = default(StateHash);
        var pieces = new ArrayBufferWriter<byte>();
        using var capture = new CheckedCapture(machine.Capture());
        for (; capture.WriteNext(pieces); pieces.ResetWrittenCount()) hash.Add(pieces.WrittenSpan);
        hash.Add(machine.StateDigest);
        return hash.Value();
    }

    /// <summary>Returns the last step at or before an index, or null if there is none.</summary>
    public ReferenceStep? LastUpTo(long index)
    {
        int last = _indexes.BinarySearch(index) is var found && found >= 0 ? found : ~found - 1;
        return last < 0 ? null : _steps[last];
    }

    /// <summary>Returns the first entry, from the state at an index on, after which the state had a digest, or null if there is none.</summary>
    public long? FindState(ulong digest, long fromIndex)
    {
        long first = LastUpTo(fromIndex)?.Context.Index ?? 0;
        return _steps.Find(step => step.Digest == digest && step.Context.Index >= first)?.Context.Index;
    }

    /// <summary>Returns the step that applied a call, or null if there is none. No two calls of a run have the same body.</summary>
    public ReferenceStep? StepOfCall(ReadOnlySpan<byte> body) => _calls.GetValueOrDefault(Encoding.Latin1.GetString(body));

    /// <returns>False if the step halts every node until an operator skips it.</returns>
    public bool ApplyStep(in MachineStep step)
    {
        if (step.IsBatch) return ApplyBatch(step);
        if (machine is Meter or RowDatabase && step.Kind == StepKind.Command && Meter.IsPoison(step.Context, step.Bytes.Span)) return false;
        ServiceCommand? entry = step.Kind == StepKind.Service ? ServiceCommand.TryRead(step.Bytes) : null;
        if (entry is ServiceCommand.Call && StepOfCall(step.Bytes.Span) is { } first)
            throw new ViolationException($"XO entry {step.Index} applies the call of entry {first.Context.Index} a second time");

        var reply = new ArrayBufferWriter<byte>();
        var events = new EventBuffer(this);
        byte[]? command = entry is ServiceCommand.Call call ? CallText.Write(call) : step.Kind == StepKind.Command ? step.Bytes.ToArray() : null;
        int storedBefore = Events.All.Count;
        KeptCommand? dropped = entry is ServiceCommand.Resolve { IsRetry: false } drop ? Data.FindFailed(drop.Index)?.Command : null;
        bool hasHalted = false;
        try
        {
            try
            {
                Execute(step, step.Context with { Events = events, Scope = _scope.Begin(ServiceData.Blank) }, reply);
            }
            catch (TypeLoadException) when (machine is AlarmService)
            {
                hasHalted = true;
                if (entry is not null && _service!.Ran is { } skipped) _service.OnSkipped(skipped, step.Context);
                ServiceReply.Write(reply, ServiceStatus.Failed, Encoding.UTF8.GetBytes(Halted));
            }

            machine.Publish(step.Index);
            _emitted.Clear();
            events.Flush();
            if (_service is not null) Events.OnApplied(_service.Applied.Events, entry as ServiceCommand.Configure);
            KeptCommand? kept = entry is null ? null : _service!.Ran ?? dropped;
            if (kept is not null) command = CallText.Write(kept);
            var taken = new ReferenceStep(step.Context, command ?? [], reply.WrittenSpan.ToArray(), [.. _emitted], DigestOf(machine));
            if (command is not null) Check(taken, kept, entry as ServiceCommand.Resolve, storedBefore);
            if (entry is ServiceCommand.Call) _calls.Add(Encoding.Latin1.GetString(step.Bytes.Span), taken);
            _steps.Add(taken);
            _indexes.Add(step.Index);
        }
        catch (Exception wrong) when (wrong is not OutOfMemoryException)
        {
            string what = command is not null ? $"command {Show(command)}, reply {ShowReply(step.Kind, reply.WrittenMemory)}"
                : step.Kind == StepKind.Version ? $"the upgrade to version {step.Context.Version}" : "a timer or the result of an external call";

            // A JSON state machine catches what its Apply throws. That exception, and not the model's resulting error, shows where the failure occurred.
            throw new ViolationException(
                $"MODEL check failed at log entry {step.Index} ({what}): {wrong.Message.ReplaceLineEndings(" ")}", events.Failure ?? wrong);
        }

        foreach (StoredEvent stored in Events.All.Skip(storedBefore)) keys.OnEmitted(stored, step.Context);
        return !hasHalted;
    }

    /// <summary>Runs a query, and passes it to the model.</summary>
    /// <param name="text">See <see cref="CallText"/>.</param>
    /// <param name="context">The context of the last step, with the time of the query.</param>
    /// <returns>A <see cref="ServiceReply"/>.</returns>
    public byte[] Query(byte[] text, ApplyContext context)
    {
        ServiceCommand.Call query = CallText.Read(text);
        var type = (QueryType)_service!.Messages.Find(query.Message)!;
        var reply = new ArrayBufferWriter<byte>();
        Exception? thrown = null;
        try
        {
#pragma warning disable RS0030 // The date comes from the log, and no clock is read.
            var asked = new QueryContext { Time = context.Time, UtcNow = context.UtcNow };
#pragma warning restore RS0030
            ServiceReply.Write(reply, ServiceStatus.Ok,
                type.ReplyFormat!.Write(type.Run(type.Format.Read(query.Json.Span)!, asked), "result", isStrict: false));
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            ServiceReply.Write(reply, ServiceStatus.Failed, Encoding.UTF8.GetBytes((thrown = failure).GetType().Name));
        }

        Applied<IStateMachine, byte[], byte[]> applied = Describe(context, text, reply.WrittenSpan.ToArray()) with { IsQuery = true };
        try
        {
            Check(applied);
            return applied.Reply;
        }
        catch (Exception wrong) when (wrong is not OutOfMemoryException)
        {
            string what = $"query {Show(text)}, reply {ShowReply(StepKind.Service, applied.Reply)}";
            throw new ViolationException(
                $"MODEL check failed after log entry {context.Index} ({what}): {wrong.Message.ReplaceLineEndings(" ")}", thrown ?? wrong);
        }
    }

    void IStateMachineObserver.OnEvent(StateMachineEvent emitted) => _emitted.Add(emitted);

    void IStateMachineObserver.OnRestored()
    {
    }

    void IStateMachineObserver.OnFailed(long index, Exception failure)
    {
    }

    /// <summary>Applies and checks each command as if it had been proposed alone. If a command halts the nodes, the whole batch is skipped.</summary>
    private bool ApplyBatch(in MachineStep batch)
    {
        List<MachineStep> commands = [];
        foreach (ReadOnlySpan<byte> command in CommandBatch.CommandsIn(batch.Bytes.Span))
            commands.Add(new MachineStep(StepKind.Command, batch.Context with { BatchPosition = commands.Count }, command.ToArray()));
        if (machine is Meter && commands.Exists(command => Meter.IsPoison(command.Context, command.Bytes.Span))) return false;

        int first = _steps.Count;
        foreach (MachineStep command in commands) _ = ApplyStep(command);
        List<ReferenceStep> taken = _steps[first..];
        _steps.RemoveRange(first, taken.Count);
        _indexes.RemoveRange(first + 1, taken.Count - 1);
        byte[] replies = [.. taken.SelectMany(step => BitConverter.GetBytes((ushort)step.Reply.Length).Concat(step.Reply))];
        _steps.Add(new ReferenceStep(batch.Context, batch.Bytes.ToArray(), replies, [.. taken.SelectMany(step => step.Events)], taken[^1].Digest));
        return true;
    }

    private void Execute(in MachineStep step, in ApplyContext context, IBufferWriter<byte> reply)
    {
        if (step.Kind == StepKind.Command) machine.Apply(context, step.Bytes.Span, reply);
        else if (step.Kind == StepKind.Service) _service!.Apply(context, step.Bytes, reply);
        else (machine as IVersionedStateMachine)?.OnVersionRaised(step.PreviousVersion, context);
    }

    private void Check(ReferenceStep taken, KeptCommand? kept, ServiceCommand.Resolve? adminRequest, int storedBefore)
    {
        byte[] reply = kept is { Message: "" } ? CallText.AsJsonMachineReply(taken.Reply) : taken.Reply;
        Check(Describe(taken.Context, taken.Command, reply) with
        {
            Events = taken.Events,
            StoredEvents = [.. Events.All.Skip(storedBefore).Select(stored => (IEvent)_service!.EmittedType(stored.Name).Format.Read(stored.Json.Span)!)],
            TimerKey = kept is { IsTimer: true } ? kept.Key : null,
            Kept = kept,
            AdminRequest = adminRequest,
        });
    }

    private Applied<IStateMachine, byte[], byte[]> Describe(in ApplyContext context, byte[] command, byte[] reply) => new(context, command, reply, machine)
    {
        Timers = Data.Timers.Count == 0 ? [] : new TimerList(Data.Timers, _service!, ServiceTime.Of(context)),
        ExternalSystem = outside,
    };

    private void Check(Applied<IStateMachine, byte[], byte[]> applied)
    {
        model(applied);
        _applied.Add(applied);
    }
}
