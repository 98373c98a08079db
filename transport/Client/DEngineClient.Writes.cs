using System.Diagnostics;
using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Primitives;
using DEngine.Store;
using DEngine.Tracing;

namespace DEngine;

/// <content>Writes under way. Each is one task and no state machine; it is not pooled, because programs block on what <see cref="PutAsync"/> returns.</content>
public sealed partial class DEngineClient
{
    private readonly Dictionary<ulong, IRemoteWrite> _writes = [];

    /// <summary>Under the gate.</summary>
    private interface IRemoteWrite
    {
        Activity? Span { get; }

        void Complete(in WriteResult written);

        void Fail(Exception error);
    }

    private ValueTask<KeyValueReply> WriteAsync(CommandBuffer command, CancellationToken cancellationToken) =>
        SubmitAsync(command, static (client, written) => client.ReplyOf(written), cancellationToken);

    private ValueTask<WriteResult> SubmitOnceAsync(CommandBuffer command, Activity? span, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        return SubmitAsync(new RemoteWrite<WriteResult>(this, command, static (_, written) => written, cancellationToken) { TakesRefusal = true, Span = span });
    }

    private ValueTask<T> SubmitAsync<T>(CommandBuffer command, Func<DEngineClient, WriteResult, T> resultOf, CancellationToken cancellationToken)
    {
        if (cancellationToken.IsCancellationRequested) return ValueTask.FromCanceled<T>(cancellationToken);
        var write = new RemoteWrite<T>(this, command, resultOf, cancellationToken);
        return EngineActivities.HasListeners ? SubmitTracedAsync(write) : SubmitAsync(write);
    }

    private ValueTask<T> SubmitAsync<T>(RemoteWrite<T> write)
    {
        lock (_gate)
        {
            ThrowIfOver();
            TimeSpan now = _clock.Now;
            ulong id = ++_nextId;
            _writes.Add(id, write);
            _router.Submit(id, write.Command, now + _options.RequestTimeout, now);
            write.OnSubmitted(id);
        }

        Wake();
        return new ValueTask<T>(write.Task);
    }

    private KeyValueReply ReplyOf(in WriteResult written) => written switch
    {
        { OtherReply: not null } => throw ErrorOf(OperationOutcome.Unknown),
        { Outcome: OperationOutcome.Applied, Reply.Status: KeyValueStatus.Ok } => written.Reply,
        { Outcome: OperationOutcome.Applied, Reply.Status: KeyValueStatus.QuotaExceeded } => throw StoreErrors.QuotaExceeded(),
        _ => throw ErrorOf(written.Outcome),
    };

    private sealed class RemoteWrite<T>(DEngineClient client, CommandBuffer command, Func<DEngineClient, WriteResult, T> resultOf, CancellationToken cancellationToken)
        : TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously), IRemoteWrite
    {
        private CancellationTokenRegistration _registration;
        private ulong _id;

        public CommandBuffer Command => command;

        public Activity? Span { get; set; }

        /// <summary>A refusal of the caller is a result, and no reason to log in again.</summary>
        public bool TakesRefusal { get; init; }

        /// <summary>A cancellation has the router end the write, and say whether it may have happened.</summary>
        public void OnSubmitted(ulong id)
        {
            _id = id;
            if (cancellationToken.CanBeCanceled && client._writes.ContainsKey(id))
                _registration = cancellationToken.UnsafeRegister(static state => ((RemoteWrite<T>)state!).Cancel(), this);
        }

        public void Complete(in WriteResult written)
        {
            _registration.Unregister();
            if (written.Refusal != AccessVerdict.Allowed && !TakesRefusal) _ = RepeatAsync(written);
            else if (cancellationToken.IsCancellationRequested && written.Outcome == OperationOutcome.NoLeader) SetCanceled(cancellationToken);
            else if (cancellationToken.IsCancellationRequested && written.Outcome == OperationOutcome.Unknown) SetException(StoppedWaiting());
            else Finish(written);
        }

        public void Fail(Exception error)
        {
            _registration.Unregister();
            SetException(error);
        }

        private void Finish(in WriteResult written)
        {
            try
            {
                SetResult(resultOf(client, written));
            }
            catch (Exception error) when (error is DEngineException or InvariantViolationException)
            {
                SetException(error);
            }
        }

        private async Task RepeatAsync(WriteResult refused)
        {
            // The router is in the middle of a call.
            Task<WriteResult> again = System.Threading.Tasks.Task.Run(() => client.SubmitAgainAsync(refused, command, Span, cancellationToken), CancellationToken.None);
            await ((Task)again).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (again.IsCanceled) SetCanceled(cancellationToken);
            else if (again.Exception is { } failure) SetException(failure.InnerExceptions);
            else Finish(await again.ConfigureAwait(false));
        }

        private UnknownOutcomeException StoppedWaiting() =>
            new("The caller stopped waiting: the write may have happened, or may still.", new OperationCanceledException(cancellationToken));

        private void Cancel()
        {
            lock (client._gate)
            {
                if (client._writes.ContainsKey(_id)) client._router.Cancel(_id);
            }
        }
    }
}
