using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using DEngine.Configuration;
using DEngine.Hosting.Tests.Engine;

namespace DEngine.Hosting.Tests.Handlers;

/// <summary>One call of the mailer.</summary>
internal sealed record Mail(int Seat, EventContext Context, CancellationToken Token);

/// <summary>Nodes that run a <see cref="Theatre"/>, and a mailer that records each call. The leader may change at any moment.</summary>
internal sealed class TheatreCluster : IAsyncDisposable
{
    public const string Name = "seats";

    private readonly ConcurrentQueue<Mail> _calls = new();
    private readonly ConcurrentQueue<Exception> _fatal = new();
    private readonly DirectoryInfo _restored = Directory.CreateTempSubdirectory("dengine-restored-");
    private string? _root;

    public EmbeddedTestCluster Nodes { get; private set; } = null!;

    public RecordingLoggers Loggers { get; } = new();

    /// <summary>What the mailer does after it has recorded a call.</summary>
    public Func<Mail, Task> OnMail { get; set; } = _ => Task.CompletedTask;

    public long BytesMax { get; init; } = new StoredEventOptions().BytesMax;

    public TimeSpan StuckAfter { get; init; } = Waiting.Limit;

    public TimeSpan StopTimeout { get; init; } = Waiting.Limit;

    public Mail[] Calls => [.. _calls];

    public EmbeddedEngine Any => Nodes.Running[0];

    public IServiceClient Seats => Any.Service(Name);

    /// <summary>The value of a metric that has one series.</summary>
    public static long Measure(EmbeddedEngine engine, string metric)
    {
        List<long> values = [];
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Meter == engine.Metrics.Meter && instrument.Name == metric) listener.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<long>((_, value, _, _) => values.Add(value));
        listener.Start();
        listener.RecordObservableInstruments();
        return Assert.Single(values);
    }

    public EngineServices Services(bool hasMailer = true)
    {
        var events = new StoredEventOptions { BytesMax = BytesMax, StuckAfter = StuckAfter };
        return new EngineServices
        {
            StateMachines = { [Name] = () => new Theatre() },
            Events = { [Name] = hasMailer ? events.AddHandler<Sold>("Mailer", MailAsync) : events },
            LoggerFactory = Loggers,
            RequestTimeout = Waiting.Limit,
            HandlerStopTimeout = StopTimeout,
            OnFatal = _fatal.Enqueue,
        };
    }

    public async Task StartAsync(int nodes) => Nodes = await LoggedCluster.StartAsync(nodes, Services(), Configure);

    /// <summary>Crashes the leader's loop with an exception, so that it does not transfer leadership and writes nothing more.</summary>
    public async Task<uint> CrashLeaderAsync()
    {
        EmbeddedEngine leader = await Nodes.WaitForLeaderAsync();
        await Assert.ThrowsAsync<ObjectDisposedException>(() => leader.Parts.Store.Service.Loop.CallAsync<bool>((_, _) => throw new CrashException()));
        await leader.Completion.WaitAsync(Waiting.Limit);
        return leader.NodeId;
    }

    public async Task<byte[]> BackUpAsync()
    {
        using var backup = new MemoryStream();
        await Any.WriteSnapshotAsync(backup);
        return backup.ToArray();
    }

    /// <summary>Replaces this cluster with a single-node cluster that is restored from the backup.</summary>
    public async Task RestoreAsync(byte[] backup)
    {
        await Nodes.DisposeAsync();
        await EmbeddedEngine.RestoreSnapshotAsync(new MemoryStream(backup), _root = _restored.FullName, 1);
        await StartAsync(1);
    }

    public async Task BuyAsync(params int[] seats)
    {
        foreach (int seat in seats) await Seats.SendAsync(new Buy(seat));
    }

    public async Task<Mail> UntilCalledAsync(int seat)
    {
        await Waiting.UntilAsync(() => _calls.Any(mail => mail.Seat == seat), LogText);
        return _calls.First(mail => mail.Seat == seat);
    }

    public Task UntilRecordedAsync() => Waiting.UntilAsync(() => Nodes.Running.All(engine => Measure(engine, "dengine_handler_pending_events") == 0), LogText);

    /// <returns>The log index at which all members have halted.</returns>
    public async Task<long> UntilHaltedAsync()
    {
        long?[] entries = [];
        await Waiting.UntilAsync(async () =>
            (entries = [.. (await Any.GetStateMachinesAsync()).Single().Members.Select(member => member.HaltedAt)]).All(entry => entry is not null), LogText);
        return entries.Distinct().Single()!.Value;
    }

    public string[] LinesWith(string text) =>
        [.. Loggers.LinesOf(DEngine.Engine.EngineLog.EngineCategory).Where(line => line.Contains(text, StringComparison.Ordinal))];

    public async ValueTask DisposeAsync()
    {
        if (Nodes is not null) await Nodes.DisposeAsync();
        _restored.Delete(recursive: true);
        Assert.All(_fatal, failure => Assert.IsType<CrashException>(failure));
    }

    private void Configure(DEngineOptions options)
    {
        EngineCluster.Quick(options);
        options.Cluster.DbRootDir = _root ?? options.Cluster.DbRootDir;
    }

    private string LogText() => string.Join('\n', LinesWith(""));

    private Task MailAsync(Sold sold, EventContext context, CancellationToken cancellationToken)
    {
        var mail = new Mail(sold.Seat, context, cancellationToken);
        _calls.Enqueue(mail);
        return OnMail(mail);
    }

    private sealed class CrashException : Exception;
}
