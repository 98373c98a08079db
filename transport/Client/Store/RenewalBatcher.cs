using DEngine.Protocol.KeyValue;

namespace DEngine.Store;

/// <summary>
/// Sends renewals that are asked for at about the same time as one command. A batch is closed before it is sent, so each caller's answer comes from a command
/// that left after its call. Any thread.
/// </summary>
/// <param name="send">Renews leases, and answers with the time to live of each in milliseconds.</param>
/// <param name="time">For <see cref="GatheringTimeMax"/>.</param>
internal sealed class RenewalBatcher(Func<long[], CancellationToken, Task<long[]>> send, TimeProvider time)
{
    /// <summary>A batch gathers callers while the one before it is under way, but no longer than this: that one may hang.</summary>
    public static readonly TimeSpan GatheringTimeMax = TimeSpan.FromMilliseconds(10);

    private readonly Lock _gate = new();
    private Batch? _open;
    private Task _previous = Task.CompletedTask;

    /// <returns>The lease's time to live in milliseconds; 0: it does not exist.</returns>
    public async Task<long> RenewAsync(long id, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var renewal = new Renewal(id);
        Batch batch;
        lock (_gate)
        {
            if (_open is null || _open.Waiting.Count == StoreLimits.RenewalsMax)
            {
                _open = new Batch();
                _previous = SendAsync(_open, _previous);
            }

            batch = _open;
            batch.Waiting.Add(renewal);
        }

        using CancellationTokenRegistration leaving = cancellationToken.Register(() => Leave(batch, renewal, cancellationToken));
        return await renewal.Task.ConfigureAwait(false);
    }

    private void Leave(Batch batch, Renewal renewal, CancellationToken cancellationToken)
    {
        lock (_gate)
        {
            batch.Waiting.Remove(renewal);
            if (batch.Waiting.Count == 0 && batch.Abandoned is { } abandoned) _ = abandoned.CancelAsync();
        }

        renewal.TrySetCanceled(cancellationToken);
    }

    private async Task SendAsync(Batch batch, Task previous)
    {
        // Yields, for the first caller still holds the gate.
        await previous.WaitAsync(GatheringTimeMax, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        Renewal[] renewals;
        lock (_gate)
        {
            if (_open == batch) _open = null;
            renewals = [.. batch.Waiting];
            batch.Abandoned = new CancellationTokenSource();
        }

        if (renewals.Length == 0) return;
        try
        {
            long[] timesToLiveMs = await send(Array.ConvertAll(renewals, static renewal => renewal.Id), batch.Abandoned.Token).ConfigureAwait(false);
            for (int i = 0; i < renewals.Length; i++) renewals[i].TrySetResult(timesToLiveMs[i]);
        }
        catch (Exception error)
        {
            // Else the last caller is just leaving, and gets a cancellation with its own token.
            if (batch.Abandoned.IsCancellationRequested) return;
            foreach (Renewal renewal in renewals) renewal.TrySetException(error);
        }
    }

    private sealed class Batch
    {
        public HashSet<Renewal> Waiting { get; } = [];

        /// <summary>Ends the command when all its callers have left; null until it is sent.</summary>
        public CancellationTokenSource? Abandoned { get; set; }
    }

    private sealed class Renewal(long id) : TaskCompletionSource<long>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public long Id => id;
    }
}
