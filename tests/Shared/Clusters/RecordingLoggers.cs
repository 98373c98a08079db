using System.Collections.Concurrent;
using DEngine.Protocol.Primitives;
using Microsoft.Extensions.Logging;

namespace DEngine.Tests.Shared;

/// <summary>Keeps every log line, for the test to read and for saving if the test fails.</summary>
internal sealed class RecordingLoggers : ILoggerFactory
{
    private readonly ConcurrentQueue<(DateTime At, string Category, string Text, Exception? Error)> _lines = new();

    /// <summary>
    /// Registers the log with <c>NodeWatch</c>, which fails the test if a broken invariant is logged. <c>OnFatal</c> is not enough for that: it
    /// gets only a node's first fatal error, and perhaps only after the test.
    /// </summary>
    public RecordingLoggers() => NodeWatch.Add(
        "engines",
        () => string.Concat(_lines.Select(line => $"{line.At:HH:mm:ss.fff} {line.Category}: {line.Text} {line.Error}\n")),
        () =>
            _lines.Select(line => line.Error).OfType<InvariantViolationException>().Select(broken => $"A node has logged: {broken.Message}").FirstOrDefault());

    /// <summary>Called for each line, on the thread that logs it.</summary>
    public Action<string> OnLine { get; set; } = _ => { };

    public IEnumerable<string> LinesOf(string category) => _lines.Where(line => line.Category == category).Select(line => line.Text);

    public ILogger CreateLogger(string categoryName) => new Recorder(categoryName, this);

    public void AddProvider(ILoggerProvider provider)
    {
    }

    public void Dispose()
    {
    }

    private sealed class Recorder(string category, RecordingLoggers home) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            string text = formatter(state, exception);
            home._lines.Enqueue((DateTime.UtcNow, category, text, exception));
            home.OnLine(text);
        }
    }
}
