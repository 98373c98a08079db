using System.Collections.Concurrent;
using DEngine.Server.Tests.Access;
using DEngine.Server.Tests.FrontEnds;
using Microsoft.Extensions.Logging;

namespace DEngine.Server.Tests.Metrics;

/// <summary>The log lines for slow and large requests.</summary>
public sealed class RequestLogTests
{
    [Theory]
    [EachFrontEnd]
    public async Task A_large_read_logs_one_line_with_its_caller_and_escaped_prefix_and_no_value(FrontEnd frontEnd)
    {
        using Lines lines = new();
        await FrontEndCluster.RunAsync(1, options => (options.Monitoring.LargeRequestBytes, options.Monitoring.SlowRequestMs) = (300_000, 0), async cluster =>
        {
            for (int i = 0; i < 4; i++) await cluster.Trusted.PutAsync($"own/\e[J\n/name7f/{i}", string.Concat(Enumerable.Repeat("hush", 25_000)));
            await SecuredNode.SecureAsync(cluster.Trusted.Auth);
            IKeyValueClient client = cluster.Connect(frontEnd, user: "app");
            for (int i = 0; i < 5; i++) Assert.Equal(4, (await client.GetRangeAsync(KeyRange.Prefix("own/\e[J\n/name7f/"))).Entries.Count);
            await Waiting.UntilAsync(() => !lines.Requests.IsEmpty);
        }, lines);

        string line = lines.Requests.First();
        Assert.Contains($"A large request: {frontEnd.ToString().ToLowerInvariant()} ", line, StringComparison.Ordinal);
        Assert.Contains($@"under ""own/\u001b[J | /"" from {(frontEnd == FrontEnd.Embedded ? "the application" : "the user \"app\" at 127.0.0.1")} took",
            line, StringComparison.Ordinal);
        Assert.DoesNotMatch("hush|name", line);

        // A second line would need a pause of ten seconds between two reads.
        Assert.InRange(lines.Requests.Count, 1, 2);
    }

    [Theory]
    [EachFrontEnd]
    public async Task A_write_beyond_the_time_limit_is_logged_as_slow_and_a_watch_that_outlasts_it_is_not(FrontEnd frontEnd)
    {
        using Lines lines = new();
        await FrontEndCluster.RunAsync(1, options => options.Monitoring.SlowRequestMs = 1, async cluster =>
        {
            IKeyValueClient client = cluster.Connect(frontEnd);
            await using (await client.OpenWatchAsync("other"))
            {
                await Waiting.UntilAsync(async () => await client.PutAsync("jobs/1", new byte[400_000]) > 0
                    && lines.Requests.Any(
                        line => line.Contains("A slow request", StringComparison.Ordinal) && line.Contains("\"jobs/\"", StringComparison.Ordinal)));
            }

            string watch = frontEnd.IsEtcd() ? "method=etcdserverpb.Watch/Watch" : frontEnd == FrontEnd.Http ? "method=/watch" : "method=watch";
            await Scrape.UntilAsync(cluster.Nodes.Endpoints[0], 1, "dengine_requests_total", watch, "outcome=ok");
        }, lines);

        Assert.DoesNotContain(lines.Requests, line => line.Contains("watch", StringComparison.OrdinalIgnoreCase));
    }

    private sealed class Lines : ILoggerFactory, ILogger
    {
        public ConcurrentQueue<string> Requests { get; } = new();

        public ILogger CreateLogger(string categoryName) => this;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Warning;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (formatter(state, exception) is var line && line.Contains(" request: ", StringComparison.Ordinal)) Requests.Enqueue(line);
        }

        public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

        public void Dispose() => Requests.Clear();
    }
}
