using System.Reflection;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace DEngine.Mutants.Switching;

/// <summary>
/// The tests that run the engine in their own process and without sockets, one at a time. Of the simulator's tests these are the scenarios. The explored
/// interleavings are left out: a change that makes one of them hang costs many minutes.
/// </summary>
internal sealed class Suite
{
    /// <summary>Folders of <c>tests</c>, and how the names of their classes end.</summary>
    public static readonly (string Project, string[] Classes)[] Parts =
    [
        ("Core.Tests", [""]), ("Storage.Tests", [""]), ("Runtime.Tests", [""]),
        ("Simulation.Tests", ["ScenarioFilesTests", "CrashPointTests", "LeaseDriftTests"]),
    ];

    private readonly List<(ITestFrameworkExecutor Executor, ITestCase Case)> _tests = [];

    public Suite()
    {
        foreach ((string project, string[] classes) in Parts)
        {
            var assembly = Assembly.Load($"DEngine.{project}");
            var framework = new XunitTestFramework(new Sink());
            var sink = new Sink();
            framework.GetDiscoverer(Reflector.Wrap(assembly)).Find(includeSourceInformation: false, sink, new NoOptions());
            ITestFrameworkExecutor executor = framework.GetExecutor(assembly.GetName());
            _tests.AddRange(
                from found in sink.Wait().OfType<ITestCaseDiscoveryMessage>()
                where classes.Any(name => found.TestClass.Class.Name.EndsWith(name, StringComparison.Ordinal))
                select (executor, found.TestCase));
        }
    }

    public string[] Names => [.. _tests.Select(test => test.Case.DisplayName)];

    /// <returns>Why it has failed; empty when it has passed.</returns>
    public string Run(int test)
    {
        var sink = new Sink();
        _tests[test].Executor.RunTests([_tests[test].Case], sink, new NoOptions());
        return sink.Wait().OfType<IFailureInformation>().Select(failure => $"{Outcome.FailedTest} {failure.Messages[0]}").FirstOrDefault("");
    }

    private sealed class Sink : Xunit.LongLivedMarshalByRefObject, IMessageSink
    {
        private readonly TaskCompletionSource _end = new();
        private readonly List<IMessageSinkMessage> _messages = [];

        public bool OnMessage(IMessageSinkMessage message)
        {
            _messages.Add(message);
            if (message is IDiscoveryCompleteMessage or ITestAssemblyFinished) _end.SetResult();
            return true;
        }

        public List<IMessageSinkMessage> Wait()
        {
            _end.Task.Wait();
            return _messages;
        }
    }

    private sealed class NoOptions : ITestFrameworkDiscoveryOptions, ITestFrameworkExecutionOptions
    {
        public TValue GetValue<TValue>(string name) => default!;

        public void SetValue<TValue>(string name, TValue value) => throw new InvalidOperationException($"{name} cannot be set");
    }
}
