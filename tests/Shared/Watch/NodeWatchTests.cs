using Xunit.Abstractions;
using Xunit.Sdk;

namespace DEngine.Tests.Watching;

/// <summary>
/// Checks that <c>NodeWatch</c>, which fails a test whose node has crashed, is installed and works. Without it every crash would be hidden, so
/// each test project that relies on it runs these tests.
/// </summary>
public sealed class NodeWatchTests
{
    [Fact]
    public void The_tests_of_this_project_are_watched() => Assert.True(NodeWatch.IsOn);

    [Fact]
    public void A_test_that_passes_although_a_node_crashed_fails_and_keeps_the_log()
    {
        using var runner = new Runner();
        using var watch = new NodeWatch(runner);
        var collection = new TestCollection(new TestAssembly(Reflector.Wrap(GetType().Assembly)), null, "collection");
        var method = new TestMethod(new TestClass(collection, Reflector.Wrap(GetType())),
            Reflector.Wrap(GetType().GetMethod(nameof(The_tests_of_this_project_are_watched))));
        using var testCase = new XunitTestCase(new NullMessageSink(), TestMethodDisplay.Method, TestMethodDisplayOptions.None, method);
        var test = new XunitTest(testCase, "test");
        watch.Enter();

        watch.QueueMessage(new TestStarting(test));
        NodeWatch.FatalErrors().Enqueue(new IOException("the disk is gone"));
        watch.QueueMessage(new TestPassed(test, 0, ""));

        string message = Assert.IsAssignableFrom<ITestFailed>(runner.Last).Messages[0];
        string folder = message.Split("The nodes' logs are in ")[1];
        Assert.Contains("the disk is gone", message, StringComparison.Ordinal);
        Assert.Contains("the disk is gone", File.ReadAllText(Assert.Single(Directory.GetFiles(folder))), StringComparison.Ordinal);
        Directory.Delete(folder, recursive: true);
    }

    private sealed class Runner : IMessageBus
    {
        public IMessageSinkMessage? Last { get; private set; }

        public bool QueueMessage(IMessageSinkMessage message)
        {
            Last = message;
            return true;
        }

        public void Dispose()
        {
        }
    }
}
