using System.Diagnostics.Metrics;
using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace DEngine.Hosting.Tests.Engine;

/// <summary>Unexpected exceptions stop only what they must, and no caller waits forever.</summary>
public sealed class UnexpectedExceptionTests
{
    [Fact]
    public async Task A_logger_that_throws_neither_ends_a_node_nor_leaves_its_directory_locked()
    {
        await using var cluster = new EngineCluster(1);
        var services = new EngineServices { LoggerFactory = new ThrowingLoggers(), OnFatal = cluster.Fatal.Enqueue };
        for (int incarnation = 1; incarnation <= 2; incarnation++)
        {
            EmbeddedEngine engine = await EmbeddedEngine.StartAsync(cluster.OptionsOf(1), services);
            await engine.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
            await engine.Client.PutAsync("life", $"{incarnation}");
            await engine.StopAsync().WaitAsync(EngineCluster.WaitLimit);
            Assert.True(engine.Completion.IsCompletedSuccessfully);
        }
    }

    [Fact]
    public async Task A_container_that_is_disposed_of_synchronously_stops_the_engine()
    {
        await using var cluster = new EngineCluster(1);
        EmbeddedEngine engine = await EmbeddedEngine.StartAsync(cluster.OptionsOf(1));
        ServiceProvider provider = new ServiceCollection().AddSingleton(_ => engine).BuildServiceProvider();
        Assert.Same(engine, provider.GetRequiredService<EmbeddedEngine>());
        provider.Dispose();
        Assert.True(engine.Completion.IsCompletedSuccessfully);
    }

    [Fact]
    public async Task A_handler_that_disposes_of_its_engine_stops_it()
    {
        // The first election needs both nodes, so it comes after the handler.
        await using var cluster = new EngineCluster(2);
        EmbeddedEngine engine = await EmbeddedEngine.StartAsync(cluster.OptionsOf(1));
        var disposed = new TaskCompletionSource();
        engine.LeaderChanged += (_, _) =>
        {
            engine.Dispose();
            disposed.TrySetResult();
        };
        await cluster.StartNodeAsync(2);
        await engine.Completion.WaitAsync(EngineCluster.WaitLimit);
        await disposed.Task.WaitAsync(EngineCluster.WaitLimit);
    }

    [Fact]
    public async Task A_listener_of_metrics_that_throws_ends_neither_the_node_nor_its_measurements()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        int thrown = 0;
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, self) =>
        {
            if (instrument.Meter.Name == EngineMetrics.MeterName) self.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<double>((_, _, _, _) =>
        {
            Interlocked.Increment(ref thrown);
            throw new InvalidOperationException("for the test");
        });
        listener.Start();
        for (int i = 0; i < 3; i++) await cluster.Any.Client.PutAsync("a", $"{i}");
        await EngineCluster.UntilAsync(() => Volatile.Read(ref thrown) >= 3);
    }

    [Fact]
    public async Task A_client_that_has_failed_completes_its_pending_calls_and_accepts_no_more()
    {
        using var silent = new Socket(SocketType.Stream, ProtocolType.Tcp);
        silent.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        silent.Listen();
        await using DEngineClient client = DEngineClient.Connect($"127.0.0.1:{((IPEndPoint)silent.LocalEndPoint!).Port}");
        Task<long> write = client.PutAsync("a", "1").AsTask();
        Task<KeyValueEntry?> read = client.GetAsync("a").AsTask();
        client.Fail(new InvalidOperationException("for the test"));
        await Assert.ThrowsAsync<UnknownOutcomeException>(() => write.WaitAsync(EngineCluster.WaitLimit));
        await Assert.ThrowsAsync<NotReadyException>(() => read.WaitAsync(EngineCluster.WaitLimit));
        NotReadyException later = await Assert.ThrowsAsync<NotReadyException>(async () => await client.GetAsync("a"));
        Assert.Contains("for the test", later.Message, StringComparison.Ordinal);
    }

    private sealed class ThrowingLoggers : ILoggerFactory, ILogger
    {
        public ILogger CreateLogger(string categoryName) => this;

        public void AddProvider(ILoggerProvider provider)
        {
        }

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            throw new InvalidOperationException("no line can be written");

        public void Dispose()
        {
        }
    }
}
