using System.Diagnostics.CodeAnalysis;
using DEngine.Core.EventLoop;
using DEngine.Network.Access;
using DEngine.Network.Requests;
using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Store;
using DEngine.Threads;
using DEngine.Tracing;

namespace DEngine.Network.Service;

/// <summary>Specifies what a caller wants from the reply to its command.</summary>
/// <param name="Read">
/// Converts the reply. It runs on the event loop, and must accept any input without throwing. It gets an empty span if the command was not applied.
/// </param>
internal sealed record ReplyForm<T>(Func<ReadOnlySpan<byte>, T> Read)
{
    /// <summary>Whether the caller interprets the store's rejections itself, and treats a "malformed" status without a cause as a response.</summary>
    public bool IsRaw { get; init; }

    /// <summary>The application's state machine that the command is for, or null for the store.</summary>
    public string? Machine { get; init; }

    /// <summary>Whether the command is a remote caller's call to a service.</summary>
    public bool IsRemoteCall { get; init; }

    /// <summary>Whether the command gets no span, because it belongs to no single caller, and the event loop may send it.</summary>
    public bool IsUntraced { get; init; }

    /// <summary>The state machine whose handler sends the command, or null if an ordinary caller sends it.</summary>
    public string? Sender { get; init; }

    /// <summary>How long the command may take, or null for the node's request timeout.</summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>Turns the outcome into what the caller gets. If it is null, the caller gets what <see cref="Read"/> has returned.</summary>
    public IReplyInterpreter<T>? Interpreter { get; init; }

    /// <summary>Whether the command needs a permission. Commands that only the embedding application can send to its state machines need none.</summary>
    public bool RequiresAuthorization => Machine is null || IsRemoteCall;
}

/// <summary>A command in the node's own session, from its admission to its response.</summary>
[SuppressMessage("Design", "CA1031", Justification = "Every exception is passed on to the caller's task.")]
internal sealed class PendingWrite<T>(
    StoreService service, RequestContext context, CommandBuffer command, ReplyForm<T> form, CancellationToken cancellationToken)
    : PendingRequest<T>(cancellationToken), IOperationReceiver, IAbandonable, IDecidedResponse, IRequestSubject, IUnappliedWrite
{
    /// <summary>If the event loop has not responded to a cancellation within this time, it is hung, and the outcome is unknown.</summary>
    private static readonly TimeSpan CancellationTimeout = TimeSpan.FromSeconds(1);

    private readonly TimeSpan _startedAt = service.Now;
    private OperationOutcome _outcome;
    private RequestOutcome _replied;
    private Rejection? _rejection;
    private KeyValueReply _simple;
    private T _result = default!;
    private bool _isUnapplied;

    ulong IOperationReceiver.Token { get; set; }

    Caller IRequestSubject.Caller => context.Caller;

    ReadOnlySpan<byte> IRequestSubject.Key => StoreMethods.KeyOf(command.Span);

    private TimeSpan Deadline => _startedAt + (form.Timeout ?? service.Errors.Timeout);

    public Call<T> Submit()
    {
        if (!form.IsUntraced && EngineActivities.IsWantedFor(command))
            Span = service.StartSpan(form.Machine is null ? EngineActivities.Write : "dengine.propose");
        if (form.Machine is not null) Span?.SetTag(EngineActivities.MachineTag, form.Machine);
        else if (Span is { IsAllDataRequested: true }) Span.SetTag(EngineActivities.OperationTag, RequestSummary.Of(command.Span).Operation);

        if (form.Sender is { } sender) service.Loop.MarkAsHandlerCommand(command, sender);
        Exception? error = CancellationToken.IsCancellationRequested ? new OperationCanceledException(CancellationToken)
            : service.Errors.Rejection() ?? RequestErrors.Of(service.Loop.TrySubmitFenced(this, command, Deadline, context.Fence));
        if (error is null)
        {
            Listen();
            return Call;
        }

        End();
        Finish(error);
        return Call;
    }

    void IOperationReceiver.OnOperationResult(OperationOutcome outcome, ReadOnlySpan<byte> reply)
    {
        (_outcome, _result) = (outcome, form.Read(outcome == OperationOutcome.Applied ? reply : default));
        _rejection = RejectionCodec.Read(outcome, reply);
        EngineActivities.End(Span?.SetTag(EngineActivities.LeaderTag, (long)service.Loop.Counters.Leader.Value), outcome, OperationOutcome.Applied);
        if (form.RequiresAuthorization) _ = KeyValueReply.TryRead(reply, out _simple);
        if (form.Machine is null) Span?.SetReply(reply);
        _replied = outcome == OperationOutcome.Applied ? RequestOutcomes.OfReply(reply) : RequestOutcome.InvalidRequest;
        if (IndexToAwait(reply) is > 0 and var index) service.Unapplied.Add(this, index);
        else service.Responses.Add(this);
    }

    bool IUnappliedWrite.CanWait(TimeSpan now) => now < Deadline && !CancellationToken.IsCancellationRequested;

    void IUnappliedWrite.OnReleased(bool isApplied)
    {
        _isUnapplied = !isApplied;
        service.Responses.Add(this);
    }

    void IAbandonable.Abandon() => GiveUp();

    void IDecidedResponse.Run()
    {
        End();
        bool isDone = _outcome == OperationOutcome.Applied && (form.IsRaw || form.Machine is not null || _simple.Status == KeyValueStatus.Ok);
        if (_isUnapplied) Finish(CancellationToken.IsCancellationRequested ? ErrorOf(rejection: null) : service.Errors.NotApplied());
        else if (_outcome != OperationOutcome.Unknown && AccessRejection.In(_simple) is not AccessCheckResult.Allowed and var accessResult)
            _ = RetryAsync(accessResult);
        else if (isDone) Finish(error: null);
        else Finish(_simple.Status == KeyValueStatus.QuotaExceeded
            ? StoreErrors.QuotaExceeded()
            : ErrorOf(_outcome == OperationOutcome.Applied ? Rejection.Unreadable.At(new(service.Node)) : _rejection));
    }

    protected override void OnCancelled()
    {
        service.Loop.Cancel(this);

        // The loop may hang between its decision and the end of its pass.
        service.Responses.RequestThread();
        TimerThread.Shared.Once(CancellationTimeout, static write => ((PendingWrite<T>)write!).GiveUp(), this);
    }

    /// <summary>Returns the index that this node must apply before the caller gets the reply, or 0 if the caller can have it immediately.</summary>
    private long IndexToAwait(ReadOnlySpan<byte> reply)
    {
        if (!context.ReadsOwnWrites || _outcome != OperationOutcome.Applied) return 0;
        long index = Math.Max(_simple.Revision, StoreReply.IndexIn(reply));
        if (index <= service.AppliedIndex) return 0;

        // A renewal changes nothing that an eventual read shows, and a client must be able to keep its leases through a node that lags.
        ReadOnlySpan<byte> unmarked = command.Span;
        _ = CallerMark.Take(ref unmarked);
        return StoreCommand.IsRenewal(unmarked) ? 0 : index;
    }

    private void Finish(Exception? error)
    {
        if (context.CountedAs is not null)
        {
            // The reply of a plain state machine can look like anything, so only its interpreter can find a failure in it.
            RequestMethod method = StoreMethods.Embedded.OfCommand(command.Span);
            RequestOutcome outcome = error is not null ? RequestOutcomes.Of(error)
                : method == StoreMethods.Embedded.MachineCommand ? form.Interpreter?.OutcomeOf(_result) ?? RequestOutcome.Ok
                : _replied;
            service.Requests.Record(method, outcome, service.Now - _startedAt, command.Length, this);
        }

        if (error is null) Succeed();
        else Fail(error);
    }

    private void Succeed()
    {
        try
        {
            if (form.Interpreter is { } interpreter) _result = interpreter.Unwrap(_result, command);
        }
        catch (Exception reported)
        {
            Fail(reported);
            return;
        }

        Complete(_result);
    }

    private void GiveUp()
    {
        if (!Task.IsCompleted) Fail(ErrorOf(rejection: null));
    }

    /// <param name="rejection">The rejection, or null if the outcome is unknown.</param>
    private Exception ErrorOf(Rejection? rejection)
    {
        if (rejection is null) return RequestErrors.UnknownOutcome(context.Fence, CancellationToken);
        return service.Errors.Of(form.Machine is { } machine ? rejection with { Machine = machine } : rejection, context.Fence, CancellationToken);
    }

    private async Call<bool> RetryAsync(AccessCheckResult accessResult)
    {
        try
        {
            Complete(await service.ExecuteAgainAsync(context, command, accessResult, form, CancellationToken).ConfigureAwait(false));
        }
        catch (Exception error)
        {
            Fail(error);
        }

        return true;
    }
}
