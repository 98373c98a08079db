using System.Buffers.Binary;
using System.Diagnostics;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;

namespace DEngine.Tracing;

/// <summary>
/// The spans of clients and nodes; docs/reference/metrics.md lists them. Without a listener they cost nothing.
/// No tag may hold a key, a value or an error's message.
/// </summary>
internal static class EngineActivities
{
    public const string SourceName = "DEngine", Write = "dengine.write", Read = "dengine.read";

    public const string NodeTag = "dengine.node", LeaderTag = "dengine.leader", ConsistencyTag = "dengine.consistency", OperationTag = "db.operation.name";

    public const string MachineTag = "dengine.state_machine";

    private static readonly ActivitySource Source = new(SourceName);

    public static bool HasListeners => Source.HasListeners();

    /// <summary>
    /// Starts a span. It counts as failed until <see cref="End"/> says otherwise, so no exit by an exception is missed. It does not become the current span of
    /// the caller, whose method continues. If a listener throws, only the span is lost.
    /// </summary>
    public static Activity? Start(string name, ActivityKind kind = ActivityKind.Internal, ActivityContext? remoteCaller = null)
    {
        // Restore the whole context, because setting the caller's span again is ignored if that span has ended.
        ExecutionContext? context = ExecutionContext.Capture();
        Activity? callers = Activity.Current;
        try
        {
            return remoteCaller is { } remote ? StartServing(name, remote) : Source.StartActivity(name, kind)?.SetStatus(ActivityStatusCode.Error);
        }
        catch (Exception error) when (error is not OutOfMemoryException)
        {
            return null;
        }
        finally
        {
            if (context is not null) ExecutionContext.Restore(context);
            else Activity.Current = callers is { IsStopped: false } ? callers : null;
        }
    }

    /// <summary>Ends a span. Its listeners are application code, and an exporter may block or throw, so they run on the thread pool.</summary>
    public static void Stop(Activity? span)
    {
        if (span is not null) ThreadPool.UnsafeQueueUserWorkItem(Export, span.SetEndTime(DateTime.UtcNow), preferLocal: false);
    }

    /// <summary>
    /// Returns whether to trace a command. Lease renewals are not traced, because listeners run inline when a span starts, and application code must not delay
    /// a renewal.
    /// </summary>
    public static bool IsWantedFor(CommandBuffer command) => HasListeners && !RenewalReserve.IsFor(command.Span);

    /// <summary>
    /// Starts a span for a request from the network. Without a caller's span, it starts a new trace instead of joining the trace of the code that started the
    /// node.
    /// </summary>
    public static Activity? StartServing(string name, ActivityContext caller)
    {
        Activity.Current = null;
        return Source.StartActivity(name, ActivityKind.Server, caller)?.SetStatus(ActivityStatusCode.Error);
    }

    public static void End<TOutcome>(Activity? activity, TOutcome outcome, TOutcome success)
        where TOutcome : struct, Enum =>
        activity?.SetTag("dengine.outcome", outcome.ToString()).SetStatus(outcome.Equals(success) ? ActivityStatusCode.Unset : ActivityStatusCode.Error);

    /// <summary>
    /// Tags the span with the index of the entry that the store's reply comes from, and with the status if the reply is a rejection. Call it after
    /// <see cref="End"/>.
    /// </summary>
    public static void SetReply(this Activity activity, ReadOnlySpan<byte> reply)
    {
        if (KeyValueReply.TryRead(reply, out KeyValueReply simple)) activity.SetReply(simple);
        else if (StoreReply.TryRead(reply.ToArray()) is { } other) SetReply(activity, other.Index, other.Status, StoreStatus.Ok);
    }

    public static void SetReply(this Activity activity, in KeyValueReply reply)
    {
        if (reply != default) SetReply(activity, reply.Revision, reply.Status, KeyValueStatus.Ok);
    }

    public static ClientTrace ToMessage(this Activity activity)
    {
        Span<byte> ids = stackalloc byte[24];
        activity.TraceId.CopyTo(ids[..16]);
        activity.SpanId.CopyTo(ids[16..]);
        return new ClientTrace(BinaryPrimitives.ReadUInt128LittleEndian(ids), BinaryPrimitives.ReadUInt64LittleEndian(ids[16..]), activity.Recorded);
    }

    /// <summary>Converts a trace message to a span context. An all-zero ID means that there is no span.</summary>
    public static ActivityContext ToContext(this ClientTrace message)
    {
        if (message.TraceId == 0 || message.SpanId == 0) return default;
        Span<byte> ids = stackalloc byte[24];
        BinaryPrimitives.WriteUInt128LittleEndian(ids, message.TraceId);
        BinaryPrimitives.WriteUInt64LittleEndian(ids[16..], message.SpanId);
        ActivityTraceFlags flags = message.IsSampled ? ActivityTraceFlags.Recorded : ActivityTraceFlags.None;
        return new ActivityContext(ActivityTraceId.CreateFromBytes(ids[..16]), ActivitySpanId.CreateFromBytes(ids[16..]), flags, isRemote: true);
    }

    private static void Export(Activity span)
    {
        try
        {
            span.Dispose();
        }
        catch (Exception error) when (error is not OutOfMemoryException)
        {
            // No caller waits for the export, and its exception must not end the process.
        }
    }

    private static void SetReply<TStatus>(Activity activity, long index, TStatus status, TStatus ok)
        where TStatus : struct, Enum
    {
        if (index > 0) activity.SetTag("dengine.index", index);
        if (!status.Equals(ok)) End(activity, status, ok);
    }
}
