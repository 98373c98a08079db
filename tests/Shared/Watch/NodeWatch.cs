using System.Collections.Concurrent;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace DEngine.Tests.Shared;

/// <summary>
/// Watches the nodes that the tests of one collection start. A test fails if a node has unexpectedly exited or broken an invariant, and a failed test
/// keeps its nodes' logs. The watch sits between the tests and the runner, because a cluster's disposal cannot know whether its test has failed.
/// </summary>
internal sealed class NodeWatch(IMessageBus runner) : IMessageBus
{
    /// <summary>A test that hangs is killed from outside, so the logs of a long test are saved periodically.</summary>
    private static readonly TimeSpan SaveInterval = TimeSpan.FromSeconds(90);

    private static readonly string Root = Environment.GetEnvironmentVariable("DENGINE_TEST_LOGS") ?? Path.Combine(Path.GetTempPath(), "dengine-test-logs");
    private static readonly AsyncLocal<NodeWatch?> Current = new();

    private readonly Lock _gate = new();
    private readonly List<Watched> _watched = [];

    /// <summary>The number of watched nodes, at the front of the list, that belong to fixtures and outlive the current test.</summary>
    private int _ofFixtures;
    private string? _folder;
    private Timer? _saver;

    public static bool IsOn => Current.Value is not null;

    /// <summary>Adds a node to the current test, or to the fixture that is being created. Outside a test it does nothing.</summary>
    /// <param name="name">The name of the log's file.</param>
    /// <param name="log">Returns all of the node's output so far.</param>
    /// <param name="findFailure">Describes an exit or a broken invariant that the test did not expect, or returns null if there is none.</param>
    /// <param name="isRunning">A node that still runs after its test belongs to a fixture, and stays watched.</param>
    public static void Add(string name, Func<string> log, Func<string?>? findFailure = null, Func<bool>? isRunning = null)
    {
        if (Current.Value is not { } watch) return;
        lock (watch._gate) watch._watched.Add(new Watched(name, log, findFailure, isRunning));
    }

    /// <summary>Creates a queue for <c>OnFatal</c>. A test that expects a fatal error dequeues it, and any other error fails the test.</summary>
    public static ConcurrentQueue<Exception> FatalErrors()
    {
        ConcurrentQueue<Exception> errors = new();
        Add("fatal-errors", () => string.Join('\n', errors), () => errors.TryPeek(out Exception? error) ? $"A node had to stop: {error}" : null);
        return errors;
    }

    /// <summary>Waits for the one fatal error that the test expects.</summary>
    public static async Task<Exception> TakeAsync(ConcurrentQueue<Exception> errors)
    {
        Exception? error = null;
        await Waiting.UntilAsync(() => errors.TryDequeue(out error));
        return error!;
    }

    /// <summary>Makes this the current watch for the rest of the caller's asynchronous flow.</summary>
    public void Enter() => Current.Value = this;

    public bool QueueMessage(IMessageSinkMessage message)
    {
        lock (_gate)
        {
            if (message is ITestStarting starting) Begin(starting.Test);
            if (message is ITestPassed or ITestFailed) message = Check((ITestResultMessage)message);
            if (message is ITestFinished) End();
        }

        return runner.QueueMessage(message);
    }

    public void Dispose() => _saver?.Dispose();

    private void Begin(ITest test)
    {
        ITestMethod method = test.TestCase.TestMethod;
        string name = $"{method.TestClass.Class.Name.Split('.')[^1]}.{method.Method.Name}";
        string folder = Path.Combine(Root, $"{name[..Math.Min(name.Length, 120)]}-{Random.Shared.Next(0x10000):x4}");
        (_ofFixtures, _folder) = (_watched.Count, folder);
        _saver = new Timer(_ => SaveIfRunning(folder), null, SaveInterval, SaveInterval);
    }

    private void End()
    {
        _saver?.Dispose();
        List<Watched> ofTest = _watched[_ofFixtures..];
        _watched.RemoveAll(watched => ofTest.Contains(watched) && watched.IsRunning?.Invoke() != true);
        _folder = null;
    }

    private ITestResultMessage Check(ITestResultMessage result)
    {
        string[] mishaps = [.. _watched.Select(watched => watched.FindFailure?.Invoke()).OfType<string>()];
        if (result is ITestPassed && mishaps.Length == 0)
        {
            if (Directory.Exists(_folder)) Directory.Delete(_folder, recursive: true);
            return result;
        }

        // A node's failure comes first, because it is likely the cause of the test's own failure.
        string[] own = result is ITestFailed { Messages: [var first, ..] } ? [first] : [];
        string note = string.Join('\n', Save() ? [.. mishaps, .. own, $"The nodes' logs are in {_folder}"] : [.. mishaps, .. own]);
        return result is ITestFailed failed
            ? new TestFailed(
                failed.Test, failed.ExecutionTime, failed.Output, failed.ExceptionTypes, [note, .. failed.Messages[1..]], failed.StackTraces,
                failed.ExceptionParentIndices)
            : new TestFailed(result.Test, result.ExecutionTime, result.Output, new XunitException(note));
    }

    private void SaveIfRunning(string folder)
    {
        lock (_gate)
        {
            if (_folder == folder) Save();
        }
    }

    /// <returns>Whether there was any log.</returns>
    private bool Save()
    {
        foreach ((int number, Watched watched) in _watched.Index())
        {
            if (watched.Log() is { Length: > 0 } log)
                File.WriteAllText(Path.Combine(Directory.CreateDirectory(_folder!).FullName, $"{number + 1}-{watched.Name}.log"), log);
        }

        return Directory.Exists(_folder);
    }

    private sealed record Watched(string Name, Func<string> Log, Func<string?>? FindFailure, Func<bool>? IsRunning);
}
