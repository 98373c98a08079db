using System.Diagnostics;
using DEngine.Bench.Cluster;
using DEngine.Bench.Statistics;

namespace DEngine.Bench.Services;

/// <summary>Measures external calls on three engines in this process. This class also plays the bank that is called.</summary>
internal sealed class CallFigures : ICallHandler<Charge, int>
{
    private const string Name = "billing";
    private const int Concurrency = 200, CallsPerTurn = 4_000, Turns = 5, Waiting = 100_000, CallsPerCommand = 500;

    /// <summary>The number of the call that always fails.</summary>
    private const int FailingCall = -1;

    private static readonly TimeSpan CallTime = TimeSpan.FromMilliseconds(200), PollInterval = TimeSpan.FromMilliseconds(5);

    private volatile bool _isDown;
    private volatile bool _isSlow;
    private int _made;
    private int _failures;

    public async Task<int> CallAsync(Charge request, CallAttempt attempt, CancellationToken cancellationToken)
    {
        if (_isSlow) await Task.Delay(CallTime, cancellationToken);
        if (!_isDown && request.Number != FailingCall) return request.Number;
        Interlocked.Increment(ref _failures);
        throw new IOException("The bank is not responding.");
    }

    /// <returns>A row like those of <see cref="Pairing"/>, and a sentence about the rate.</returns>
    public static async Task<(string[] AtRest, string Rate)> MeasureAsync(CancellationToken cancellationToken)
    {
        var figures = new CallFigures();
        var handlers = new CallHandlers().Add(figures, new CallHandlerOptions { Concurrency = Concurrency });
        await using EmbeddedCluster cluster = await EmbeddedCluster.StartAsync(
            new EngineServices { StateMachines = { [Name] = () => new BillingService() }, Calls = { [Name] = handlers } }, cancellationToken);
        EmbeddedEngine leader = cluster.Engines[0];

        // Wait until the handler runs. Calls that are made before that count as retries, of which an outage allows only ten per second.
        await figures.BillAsync(leader, CallsPerCommand, cancellationToken);
        await figures.WaitForCallsAsync(leader, cancellationToken);
        string[] rest = await Pairing.CompareAsync(
            $"idle CPU in ms per second, with {Waiting:N0} calls waiting for a bank that is down, relative to none", warmUps: 1, rounds: 3, Enumerable.Average,
            () => figures.MeasureIdleInOutageAsync(leader, cancellationToken), () => figures.MeasureIdleAsync(leader, cancellationToken), cancellationToken);
        return (rest, await figures.MeasureRateAsync(leader, cancellationToken));
    }

    private async Task<double> MeasureIdleInOutageAsync(EmbeddedEngine leader, CancellationToken cancellationToken)
    {
        if (!_isDown)
        {
            long begun = Stopwatch.GetTimestamp();
            (_isDown, _failures) = (true, 0);
            await BillAsync(leader, Waiting, cancellationToken);
            while (Volatile.Read(ref _failures) < Waiting) await Task.Delay(PollInterval, cancellationToken);
            Console.WriteLine($"  {Waiting:N0} calls were made and had failed after {Stopwatch.GetElapsedTime(begun).TotalSeconds:F1} s");
        }

        return await Rest.MeasureAsync(cancellationToken);
    }

    private async Task<double> MeasureIdleAsync(EmbeddedEngine leader, CancellationToken cancellationToken)
    {
        if (_isDown)
        {
            long begun = Stopwatch.GetTimestamp();
            await WaitForCallsAsync(leader, cancellationToken);
            Console.WriteLine($"  the bank is back, and the calls completed after {Stopwatch.GetElapsedTime(begun).TotalSeconds:F1} s");
        }

        return await Rest.MeasureAsync(cancellationToken);
    }

    private async Task<string> MeasureRateAsync(EmbeddedEngine leader, CancellationToken cancellationToken)
    {
        await WaitForCallsAsync(leader, cancellationToken);
        _isSlow = true;
        await leader.Service(Name).SendAsync(new Bill(FailingCall, 1), cancellationToken);
        List<double> rates = [];
        for (int turn = 0; turn < Turns; turn++)
        {
            long begun = Stopwatch.GetTimestamp();
            await BillAsync(leader, CallsPerTurn, cancellationToken);
            await WaitForCallsAsync(leader, cancellationToken);
            rates.Add(CallsPerTurn / Stopwatch.GetElapsedTime(begun).TotalSeconds);
        }

        return $"Calls of {CallTime.TotalMilliseconds} ms, {Concurrency} at a time, while another keeps failing: {Estimate.OfMean(rates)} complete per second.";
    }

    private async Task BillAsync(EmbeddedEngine leader, int count, CancellationToken cancellationToken)
    {
        for (int end = _made + count; _made < end; _made += CallsPerCommand)
            await leader.Service(Name).SendAsync(new Bill(_made, CallsPerCommand), cancellationToken);
    }

    private async Task WaitForCallsAsync(EmbeddedEngine leader, CancellationToken cancellationToken)
    {
        _isDown = false;
        for (BillingService local = leader.StateMachine<BillingService>().Local; local.State < _made;) await Task.Delay(PollInterval, cancellationToken);
    }
}
