using System.Diagnostics.Metrics;
using System.Globalization;
using DEngine.Core.StateMachine;
using DEngine.Engine;
using Microsoft.Extensions.Logging;

namespace DEngine.Hosting.Tests.Engine;

/// <summary>Application code that blocks either does not stall a node, or is named in the log.</summary>
public sealed partial class HostCodeTests
{
    [Fact]
    public async Task A_node_is_elected_and_serves_while_its_logger_hangs_and_loses_no_line()
    {
        using var resume = new ManualResetEventSlim();
        await using var cluster = new EngineCluster(1);
        cluster.Loggers.OnLine = _ => resume.Wait(2 * EngineCluster.WaitLimit);
        try
        {
            EmbeddedEngine engine = await cluster.StartNodeAsync(1);
            await engine.Client.PutAsync("a", "1");
            Assert.Empty(cluster.Loggers.LinesOf(EngineLog.RolesCategory));
        }
        finally
        {
            resume.Set();
        }

        await cluster.StopNodeAsync(1);
        await EngineCluster.UntilAsync(() => cluster.Loggers.LinesOf(EngineLog.RolesCategory).Contains("[Node 1] Became leader (term 1)"));
    }

    [Fact]
    public async Task Lines_beyond_the_queues_limit_are_dropped_and_counted()
    {
        using var resume = new ManualResetEventSlim();
        using var recorded = new RecordingLoggers { OnLine = _ => resume.Wait(EngineCluster.WaitLimit) };
        using var loggers = new SafeLoggerFactory(recorded);
        ILogger log = loggers.CreateLogger("test");
        for (int i = 1; i <= 5000; i++) Line(log, i);
        resume.Set();

        await EngineCluster.UntilAsync(() => recorded.LinesOf("test").Contains("5000"));
        int dropped = recorded.LinesOf(EngineLog.EngineCategory).Sum(line => int.Parse(line.Split(' ')[0], provider: null));
        Assert.InRange(dropped, 1, 1000);
        Assert.Equal(5000, dropped + recorded.LinesOf("test").Count());
    }

    [Fact]
    public async Task Writes_continue_while_a_meter_listener_hangs()
    {
        const uint Node = 4711;
        var reached = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var resume = new TaskCompletionSource();
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Meter.Tags?.Any(tag => tag.Value is Node) == true) listener.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<double>((_, _, _, _) =>
        {
            reached.TrySetResult();
            resume.Task.Wait(2 * EngineCluster.WaitLimit);
        });
        listener.Start();
        await using EngineCluster cluster = await EngineCluster.StartAsync(1, options => options.Cluster.NodeId = options.Cluster.InitialCluster[0].Id = Node);
        await reached.Task.WaitAsync(EngineCluster.WaitLimit);
        for (int i = 0; i < 3; i++) await cluster.Any.Client.PutAsync("a", $"{i}");
        resume.SetResult();
        Assert.Equal("2", (await cluster.Any.Client.GetAsync("a"))?.ValueText);
    }

    [Fact]
    public async Task An_apply_that_blocks_the_loop_is_logged_with_its_entry_before_and_after_it_returns()
    {
        using var resume = new ManualResetEventSlim();
        await using var cluster = new EngineCluster(1) { RequestTimeout = EngineCluster.WaitLimit };
        cluster.StateMachines["bank"] = () => new BlockingMachine(() => resume.Wait(EngineCluster.WaitLimit));
        EmbeddedEngine engine = await cluster.StartNodeAsync(1);
        long before = await engine.Client.PutAsync("a", "1");

        Task proposal = engine.StateMachine<BlockingMachine>().ProposeAsync(1).AsTask();
        await cluster.UntilLoggedAsync(" has not returned");
        string line = cluster.Loggers.LinesOf(EngineLog.EngineCategory).First(text => text.Contains(" has not returned", StringComparison.Ordinal));
        long entry = long.Parse(line.Split("Apply of the state machine \"bank\" at entry ")[1].Split(' ')[0], CultureInfo.InvariantCulture);
        Assert.InRange(entry, before + 1, long.MaxValue);
        resume.Set();
        await proposal;
        await cluster.UntilLoggedAsync($" ms by Apply of the state machine \"bank\" at entry {entry}.");
    }

    [Fact]
    public async Task A_version_raise_that_blocks_the_loop_is_logged_with_its_state_machine()
    {
        using var resume = new ManualResetEventSlim();
        await using var cluster = new EngineCluster(1) { RequestTimeout = EngineCluster.WaitLimit };
        cluster.StateMachines["till"] = () => new SlowToRaise(version: 1, resume);
        await (await cluster.StartNodeAsync(1)).Service("till").SendAsync(new Sell());
        await cluster.StopNodeAsync(1);
        cluster.StateMachines["till"] = () => new SlowToRaise(version: 2, resume);
        EmbeddedEngine engine = await cluster.StartNodeAsync(1);
        await EngineCluster.UntilAsync(async () => (await engine.GetStateMachinesAsync()).Single().Members.Single().Version == 2);

        Task raise = engine.RaiseVersionAsync("till");
        await cluster.UntilLoggedAsync("OnVersionRaised of the state machine \"till\" at entry ");
        resume.Set();
        await raise;
    }

    [LoggerMessage(1, LogLevel.Information, "{Number}")]
    private static partial void Line(ILogger logger, int number);

    private sealed record Sell : ICommand<int>;

    private sealed class SlowToRaise : ReplicatedService<int>
    {
        private readonly ManualResetEventSlim _resume;

        public SlowToRaise(int version, ManualResetEventSlim resume)
            : base(0, version)
        {
            _resume = resume;
            AddCommand<Sell, int>((sold, _, _) => (sold + 1, sold + 1));
        }

        protected override int OnVersionRaised(int state, int previousVersion, ApplyContext context) => _resume.Wait(EngineCluster.WaitLimit) ? state : 0;
    }
}
