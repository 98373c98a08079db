using System.Collections.Concurrent;
using DEngine.Server.Logging;
using DEngine.Server.Tests.Etcd.Admin;
using DEngine.Server.Tests.Processes;
using Microsoft.Extensions.Logging;

namespace DEngine.Server.Tests.Logging;

/// <summary>Control characters from callers are escaped in a log, and callers' values are never logged.</summary>
public sealed class PlainLogTests
{
    private const string WithControlCharacters = "a\a\e[2J\u009B2J\u202Eb\nc", Escaped = @"a\u0007\u001b[2J\u009b2J\u202eb | c";

    [Fact]
    public void A_line_of_the_servers_log_has_no_control_characters() =>
        Assert.EndsWith($"DEngine.Http {Escaped} grüße 👩‍🔬",
            LogLine.Format(LogLevel.Debug, "DEngine.Http", $"{WithControlCharacters} grüße 👩‍🔬"), StringComparison.Ordinal);

    [Fact]
    public async Task An_applications_logger_gets_no_control_characters_and_no_piece_of_a_malformed_value()
    {
        using Recorder recorder = new();
        await using EmbeddedTestCluster cluster = await LoggedCluster.StartAsync(1, new EngineServices { LoggerFactory = recorder }.WithHttpApi());
        using GatewayClient client = new(cluster.Endpoints[0]);

        Assert.Equal(400, (await client.PostAsync("/put", "{'key':'k','value':topsecret}")).Code);
        Assert.Equal(400, (await client.PostAsync("/put", "{'key':'k','topsecret':''}")).Code);
        Assert.Equal(501, (await client.PostAsync($"/v3/{Uri.EscapeDataString(WithControlCharacters)}")).Code);

        await RealCluster.UntilAsync(() => Task.FromResult(recorder.Texts.Contains($"/v3/{Escaped}")));
        Assert.Contains(recorder.Texts, text => text.StartsWith($"Request to /v3/{Escaped} failed with status 501", StringComparison.Ordinal));
        Assert.DoesNotContain(recorder.Texts, text => text.Contains("topsecret", StringComparison.Ordinal) || text.AsSpan().ContainsAny("\a\e\u009B\u202E\n"));
    }

    /// <summary>Keeps the lines, and the values that a structured logger would get.</summary>
    private sealed class Recorder : ILoggerFactory, ILogger
    {
        public ConcurrentQueue<string> Texts { get; } = [];

        public ILogger CreateLogger(string categoryName) => this;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Debug;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            Texts.Enqueue(formatter(state, exception));
            foreach ((_, object? value) in state as IEnumerable<KeyValuePair<string, object?>> ?? []) Texts.Enqueue($"{value}");
        }

        public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

        public void Dispose()
        {
        }
    }
}
