using DEngine.Protocol.KeyValue;
using DEngine.Threads;

namespace DEngine.Store;

/// <summary>
/// Sends renewals that are requested at about the same time as one command. A batch is closed before it is sent, so each caller's response comes from a command
/// that was sent after its call. Thread-safe.
/// </summary>
/// <param name="send">Renews leases, and returns the time to live of each in milliseconds.</param>
/// <param name="time">Measures <see cref="GatheringTimeMax"/>.</param>
internal sealed class RenewalBatcher(Func<long[], CancellationToken, Call<long[]>> send, TimeProvider time)
{
    /// <summary>A batch collects callers while the previous batch is in progress, but for no longer than this, because the previous batch may hang.</summary>
    public static readonly TimeSpan GatheringTimeMax = TimeSpan.FromMilliseconds(10);

    private readonly Lock _gate = new();
    private Batch? _open;
    private Task _previous = Task.CompletedTask;

    /// <returns>The lease's time to live in milliseconds, or 0 if the lease does not exist.</returns>
    /// <remarks>This is not an async method, because that would rethrow each caller's exception.</remarks>
    public Call<long> RenewAsync(long id, CancellationToken cancellationToken)
    {
        if (cancellationToken.IsCancellationRequested) return Call.Failed<long>(new OperationCanceledException(cancellationToken));
        var renewal = new Renewal(id);
        Batch batch;
        Task? previous = null;
        lock (_gate)
        {
            if (_open is null || _open.Waiting.Count == StoreLimits.RenewalsMax)
            {
                _open = new Batch();
                (previous, _previous) = (_previous, _open.Task);
            }

            batch = _open;
            batch.Waiting.Add(renewal);
        }

        if (cancellationToken.CanBeCanceled) _ = LeaveWhenCancelledAsync(batch, renewal, cancellationToken);
        if (previous is not null) _ = SendAsync(batch, previous);
        return renewal.Call;
    }

    private async Call<bool> LeaveWhenCancelledAsync(Batch batch, Renewal renewal, CancellationToken cancellationToken)
    {
        using CancellationTokenRegistration leaving = cancellationToken.UnsafeRegister(_ => Leave(batch, renewal, cancellationToken), null);
        return await Call.After(renewal.Task);
    }

    private void Leave(Batch batch, Renewal renewal, CancellationToken cancellationToken)
    {
        CancellationTokenSource? abandoned;
        lock (_gate)
        {
            batch.Waiting.Remove(renewal);
            abandoned = batch.Waiting.Count == 0 ? batch.Abandoned : null;
        }

        abandoned?.Cancel();
        renewal.Fail(new OperationCanceledException(cancellationToken));
    }

    private async Call<bool> SendAsync(Batch batch, Task previous)
    {
        await Call.After(previous.WaitAsync(GatheringTimeMax, time));
        Renewal[] renewals;
        lock (_gate)
        {
            if (_open == batch) _open = null;
            renewals = [.. batch.Waiting];
            batch.Abandoned = new CancellationTokenSource();
        }

        try
        {
            long[] timesToLiveMs = renewals.Length == 0 ? [] : await send(Array.ConvertAll(renewals, static renewal => renewal.Id), batch.Abandoned.Token);
            for (int i = 0; i < renewals.Length; i++) renewals[i].Complete(timesToLiveMs[i]);
        }
        catch (Exception error)
        {
            // If the batch was abandoned, its last caller is just leaving, and gets a cancellation with its own token.
            if (!batch.Abandoned.IsCancellationRequested) Array.ForEach(renewals, renewal => renewal.Fail(error));
        }

        return batch.TrySetResult();
    }

    private sealed class Batch : TaskCompletionSource
    {
        public HashSet<Renewal> Waiting { get; } = [];

        /// <summary>Cancels the command when all its callers have left. It is null until the batch is sent.</summary>
        public CancellationTokenSource? Abandoned { get; set; }
    }

    private sealed class Renewal(long id) : CallSource<long>
    {
        public long Id => id;
    }
}
