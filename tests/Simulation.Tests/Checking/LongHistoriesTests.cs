using DEngine.Simulation.Checking;
using DEngine.Simulation.Checking.Histories;

namespace DEngine.Simulation.Tests.Checking;

public sealed class LongHistoriesTests
{
    [Theory]
    [InlineData(1, 0, 10)]
    [InlineData(2, 0, 10)]
    [InlineData(3, 0, 100)]
    [InlineData(4, 5, 10)]
    [InlineData(5, 50, 10)]
    public void Ten_thousand_operations_on_one_register_are_found_linearizable(int seed, int valueCount, int processes)
    {
        var simulated = new SimulatedRegister(seed) { ValueCount = valueCount, ProcessCount = processes };
        History history = simulated.Run();
        Assert.Equal(10_000, history.Operations.Count);
        Assert.True(history.Operations.Count(o => o.Outcome == OperationResult.Info) > 100);
        Assert.Equal(Verdict.Linearizable, Check(history, LinearizabilityModel.Register).Verdict);
    }

    [Theory]
    [InlineData(1, 10)]
    [InlineData(2, 10)]
    [InlineData(3, 100)]
    public void One_stale_read_among_ten_thousand_operations_is_detected_and_reported(int seed, int processes)
    {
        History history = SimulatedRegister.WithStaleRead(new SimulatedRegister(seed) { ProcessCount = processes }.Run());
        LinearizabilityResult result = Check(history, LinearizabilityModel.Register);
        Assert.Equal(Verdict.NotLinearizable, result.Verdict);
        HistoryValue stale = history.Events.First(e => e is { Type: HistoryEventType.Ok, Function: HistoryFunction.Write }).Value;
        Assert.Equal((HistoryFunction.Read, stale), (result.Violation!.Unplaceable.Function, result.Violation.Unplaceable.Value));
        Assert.True(result.Violation.IsEarliest);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(5)]
    [Trait("Size", "Long")]
    public void A_wrong_read_is_detected_when_values_repeat_and_no_outcome_is_unknown(int seed)
    {
        // Make one read return a value that the history uses, but nowhere near this read.
        var simulated = new SimulatedRegister(seed) { ValueCount = 50, InfoPerThousand = 0 };
        HistoryEvent[] events = [.. simulated.Run().Events];
        int read = Array.FindIndex(events, events.Length * 9 / 10, e => e is { Type: HistoryEventType.Ok, Function: HistoryFunction.Read });
        var near = events.AsSpan(read - 100, 200).ToArray().Select(e => e.Value).ToHashSet();
        HistoryValue far = Enumerable.Range(0, 50).Select(v => HistoryValue.From(v)).First(v => !near.Contains(v));
        events[read] = events[read] with { Value = far };
        LinearizabilityResult result = Check(History.From(events), LinearizabilityModel.Register);
        Assert.Equal(Verdict.NotLinearizable, result.Verdict);
        Assert.Equal(events[read].TimeNanoseconds, result.Violation!.Unplaceable.CompletedAtNanoseconds);
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(2, 5)]
    public void Ten_thousand_operations_with_cas_get_the_correct_verdict(int seed, int valueCount)
    {
        History history = new SimulatedRegister(seed) { WithCas = true, ValueCount = valueCount }.Run();
        Assert.Equal(Verdict.Linearizable, Check(history, LinearizabilityModel.Cas).Verdict);
        if (valueCount == 0)
            Assert.Equal(Verdict.NotLinearizable, Check(SimulatedRegister.WithStaleRead(history), LinearizabilityModel.Cas).Verdict);
    }

    [Fact]
    public void A_long_history_of_appends_to_one_string_gets_the_correct_verdict()
    {
        History history = new SimulatedRegister(1) { WithAppends = true, OperationCount = 2_000 }.Run();
        Assert.Equal(Verdict.Linearizable, Check(history, LinearizabilityModel.KeyValue).Verdict);

        HistoryEvent[] events = [.. history.Events];
        int read = Array.FindIndex(events, events.Length / 2, e => e is { Type: HistoryEventType.Ok, Function: HistoryFunction.Read });
        string text = events[read].Value.Text;
        string first = text[..(text.IndexOf(',', StringComparison.Ordinal) + 1)];
        events[read] = events[read] with { Value = HistoryValue.From(text + first) };
        LinearizabilityResult result = Check(History.From(events), LinearizabilityModel.KeyValue);
        Assert.Equal(Verdict.NotLinearizable, result.Verdict);
        Assert.Equal(events[read].TimeNanoseconds, result.Violation!.Unplaceable.CompletedAtNanoseconds);
    }

    [Theory]
    [InlineData(1, 30, 50)]
    [InlineData(2, 300, 100)]
    [InlineData(3, 300, 300)]
    public void A_string_that_is_sometimes_reset_gets_the_correct_verdict_although_many_outcomes_are_unknown(
        int seed, int infoPerThousand, int resetsPerThousand)
    {
        var simulated = new SimulatedRegister(seed)
        {
            WithAppends = true,
            OperationCount = 1_000,
            InfoPerThousand = infoPerThousand,
            ResetsPerThousand = resetsPerThousand,
        };
        History history = simulated.Run();
        Assert.Equal(Verdict.Linearizable, Check(history, LinearizabilityModel.KeyValue).Verdict);

        // Swap two fragments of one string.
        HistoryEvent[] events = [.. history.Events];
        int read = Array.FindIndex(
            events, events.Length / 2, e => e is { Type: HistoryEventType.Ok, Function: HistoryFunction.Read } && e.Value.Text.Count(c => c == ',') > 1);
        string[] texts = events[read].Value.Text.Split(',');
        (texts[0], texts[1]) = (texts[1], texts[0]);
        events[read] = events[read] with { Value = HistoryValue.From(string.Join(',', texts)) };
        Assert.Equal(Verdict.NotLinearizable, Check(History.From(events), LinearizabilityModel.KeyValue).Verdict);
    }

    /// <summary>Otherwise the search could try every subset of these writes before each acknowledged write (seed 10400).</summary>
    [Fact]
    public void Writes_of_unknown_outcome_that_take_effect_much_later_are_not_tried_early()
    {
        const int Late = 40;
        List<HistoryEvent> events = [];
        for (int i = 1; i <= Late; i++) Add(i, HistoryEventType.Invoke, HistoryFunction.Write, $"late {i};");
        for (int i = 1; i <= Late; i++)
        {
            Do(HistoryFunction.Write, $"prompt {i};");
            Do(HistoryFunction.Append, $"{i};");
            Do(HistoryFunction.Read, $"late {i};{i};");
        }

        Assert.Equal(Verdict.Linearizable, Check(History.From(events), LinearizabilityModel.KeyValue).Verdict);
        Do(HistoryFunction.Read, "prompt 1;");
        var few = new LinearizabilityOptions { ConfigurationsMax = 1_000 };
        Assert.Equal(Verdict.NotLinearizable, LinearizabilityChecker.Check(History.From(events), LinearizabilityModel.KeyValue, few).Verdict);

        void Do(HistoryFunction function, string text)
        {
            Add(0, HistoryEventType.Invoke, function, text);
            Add(0, HistoryEventType.Ok, function, text);
        }

        void Add(int process, HistoryEventType type, HistoryFunction function, string text) =>
            events.Add(new HistoryEvent(process, type, function, Script.Key, HistoryValue.From(text), default, events.Count));
    }

    [Fact]
    public void A_history_with_over_a_thousand_unknown_outcomes_on_one_key_is_found_linearizable()
    {
        foreach (int values in new[] { 0, 2, 50 })
        {
            History history = new SimulatedRegister(4) { OperationCount = 5_000, InfoPerThousand = 600, ValueCount = values }.Run();
            Assert.True(history.Operations.Count(o => o.Outcome == OperationResult.Info) > 1_200);
            Assert.Equal(Verdict.Linearizable, Check(history, LinearizabilityModel.Register).Verdict);
        }
    }

    [Fact]
    public void A_history_that_is_too_hard_is_undecided_and_the_search_stays_within_its_bound()
    {
        var simulated = new SimulatedRegister(1)
        {
            OperationCount = 3_000,
            WithAppends = true,
            InfoPerThousand = 300,
            ResetsPerThousand = 100,
            ValueCount = 3,
        };
        var options = new LinearizabilityOptions { ConfigurationsMax = 20_000 };
        LinearizabilityResult result = LinearizabilityChecker.Check(simulated.Run(), LinearizabilityModel.KeyValue, options);
        Assert.Equal(Verdict.Undecided, result.Verdict);
        Assert.InRange(result.Configurations, 1, options.ConfigurationsMax);
    }

    [Fact]
    public void A_history_round_trips_through_the_file_format()
    {
        History history = new SimulatedRegister(9) { OperationCount = 1_000, WithCas = true }.Run();
        var text = new StringWriter();
        HistoryWriter.Write(text, history);
        History read = HistoryReader.Read(new StringReader(text.ToString()));
        Assert.Equal(history.Events, read.Events);
    }

    private static LinearizabilityResult Check(History history, LinearizabilityModel model) => LinearizabilityChecker.Check(history, model);
}
