using System.Diagnostics;

namespace DEngine.Bench.Large;

/// <summary>
/// Sends individual puts of random keys at a steady rate, and records each so that the store can be verified later. A writer that was delayed catches
/// up afterward.
/// </summary>
internal sealed class PacedLoad(LargeStoreClient client, WrittenKeys ledger, int putsPerSecond)
{
    private const int Writers = 16;

    private readonly Lock _gate = new();
    private long _puts;
    private TimeSpan _longest;
    private volatile bool _isStopping;

    /// <summary>Runs until <see cref="Stop"/> is called, or until a put fails.</summary>
    public Task RunAsync(CancellationToken cancellationToken) => Parallel.ForAsync(
        0, Writers, new ParallelOptions { MaxDegreeOfParallelism = Writers, CancellationToken = cancellationToken }, WriteAsync);

    /// <summary>Stops sending puts. The puts that are in progress still complete.</summary>
    public void Stop() => _isStopping = true;

    /// <summary>Returns the number of acknowledged puts since the last call, and the longest time that one of them took.</summary>
    public (long Puts, TimeSpan Longest) Take()
    {
        lock (_gate)
        {
            (long, TimeSpan) taken = (_puts, _longest);
            (_puts, _longest) = (0, TimeSpan.Zero);
            return taken;
        }
    }

    private async ValueTask WriteAsync(int writer, CancellationToken cancellationToken)
    {
        var random = new Random(writer);
        var clock = Stopwatch.StartNew();
        for (long put = writer; !_isStopping; put += Writers)
        {
            TimeSpan early = TimeSpan.FromSeconds((double)put / putsPerSecond) - clock.Elapsed;
            if (early > TimeSpan.Zero) await Task.Delay(early, cancellationToken);
            TimeSpan sent = clock.Elapsed;
            await client.PutAsync(ledger, [ledger.PickRandomKey(random, writer, Writers)], cancellationToken);
            TimeSpan took = clock.Elapsed - sent;
            lock (_gate) (_puts, _longest) = (_puts + 1, took > _longest ? took : _longest);
        }
    }
}
