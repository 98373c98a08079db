using System.Diagnostics;
using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Store;
using DEngine.Threads;
using DEngine.Tracing;

namespace DEngine;

/// <content>Writes in progress. Each write is one task, without an async state machine. The task is not pooled, because applications block on it.</content>
public sealed partial class DEngineClient
{
    private readonly Dictionary<ulong, IRemoteWrite> _writes = [];

    /// <summary>A pending write. Its members are used under the lock.</summary>
    private interface IRemoteWrite
    {
        Activity? Span { get; }

        void End(in WriteResult written, Exception? failure = null);
    }

    private static ConditionalResult ConditionalResultOf(DEngineClient client, WriteResult written)
    {
        KeyValueReply reply = client.ReplyOf(written);
        return new ConditionalResult(reply.Succeeded, reply.Revision);
    }

    private Call<WriteResult> SubmitOnceAsync(CommandBuffer command, Activity? span, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        return SubmitAsync(
            new RemoteWrite<WriteResult>(this, command, static (_, written) => written, cancellationToken) { ReturnsAccessDenial = true, Span = span });
    }

    private Call<T> SubmitAsync<T>(CommandBuffer command, Func<DEngineClient, WriteResult, T> resultOf, CancellationToken cancellationToken)
    {
        if (cancellationToken.IsCancellationRequested) return Call.Failed<T>(new OperationCanceledException(cancellationToken));
        var write = new RemoteWrite<T>(this, command, resultOf, cancellationToken);
        return _metrics.IsEnabled ? _metrics.Time(RequestSummary.Of(command.Span).Operation, Stopwatch.GetTimestamp(), Submit()) : Submit();

        Call<T> Submit() => EngineActivities.IsWantedFor(command) ? SubmitTracedAsync(write) : SubmitAsync(write);
    }

    private Call<T> SubmitAsync<T>(RemoteWrite<T> write)
    {
        using (Enter())
        {
            if (GetUnusableError() is { } over) return Call.Failed<T>(over);
            TimeSpan now = _clock.Now;
            ulong id = ++_nextId;
            _writes.Add(id, write);
            _router.Submit(id, write.Command, now + _options.RequestTimeout, now);
            write.OnSubmitted(id);
        }

        return write.Call;
    }

    private KeyValueReply ReplyOf(in WriteResult written) => written switch
    {
        { Outcome: OperationOutcome.Applied, Reply.Status: KeyValueStatus.Ok } => written.Reply,
        { Outcome: OperationOutcome.Applied, Reply.Status: KeyValueStatus.QuotaExceeded } => throw StoreErrors.QuotaExceeded(),
        _ => throw ErrorOf(written),
    };

    private sealed class RemoteWrite<T>(
        DEngineClient client, CommandBuffer command, Func<DEngineClient, WriteResult, T> resultOf, CancellationToken cancellationToken)
        : CallSource<T>, IRemoteWrite, IDeferredCompletion
    {
        private CancellationTokenRegistration _registration;
        private ulong _id;
        private WriteResult _written;
        private Exception? _failure;

        public IDeferredCompletion? Next { get; set; }

        public CommandBuffer Command => command;

        public Activity? Span { get; set; }

        /// <summary>Whether an access denial is returned as the result, instead of causing the client to authenticate again.</summary>
        public bool ReturnsAccessDenial { get; init; }

        /// <summary>Registers for cancellation, which makes the router end the write and report whether it may have been applied.</summary>
        public void OnSubmitted(ulong id)
        {
            _id = id;
            if (cancellationToken.CanBeCanceled && client._writes.ContainsKey(id))
                _registration = cancellationToken.UnsafeRegister(static state => ((RemoteWrite<T>)state!).Cancel(), this);
        }

        public void End(in WriteResult written, Exception? failure = null)
        {
            _registration.Unregister();
            (_written, _failure) = (written, failure);
            client._due.Add(this);
        }

        public void Deliver()
        {
            if (_failure is not null) Fail(_failure);
            else if (_written.Rejection != AccessCheckResult.Allowed && !ReturnsAccessDenial) _ = RetryAsync();
            else if (cancellationToken.IsCancellationRequested && _written.Outcome == OperationOutcome.NoLeader)
                Fail(new OperationCanceledException(cancellationToken));
            else if (cancellationToken.IsCancellationRequested && _written.Outcome == OperationOutcome.Unknown) Fail(StoppedWaiting());
            else Finish(_written);
        }

        private void Finish(in WriteResult written)
        {
            try
            {
                Complete(resultOf(client, written));
            }
            catch (Exception error) when (error is not OutOfMemoryException)
            {
                Fail(error);
            }
        }

        private async Call<bool> RetryAsync()
        {
            try
            {
                Finish(await client.SubmitAgainAsync(_written, command, Span, cancellationToken));
            }
            catch (Exception error) when (error is not OutOfMemoryException)
            {
                Fail(error);
            }

            return true;
        }

        private UnknownOutcomeException StoppedWaiting() => new(
            "The outcome of the write is unknown: the caller canceled the request. The write may have been applied, or may still be.",
            new OperationCanceledException(cancellationToken));

        private void Cancel()
        {
            lock (client._gate)
            {
                if (client._writes.ContainsKey(_id)) client._router.Cancel(_id);
            }
        }
    }
}
