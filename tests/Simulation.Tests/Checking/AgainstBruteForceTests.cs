using DEngine.Simulation.Checking;
using DEngine.Simulation.Checking.Histories;
using FsCheck;
using FsCheck.Fluent;
using FsCheck.Xunit;

namespace DEngine.Simulation.Tests.Checking;

[Trait("Size", "Medium")]
public sealed class AgainstBruteForceTests
{
    private const int OperationsMax = 8;

    /// <summary>A fixed seed makes the results the same on every machine. Change it to explore other cases.</summary>
    private const string Seed = "20260729,1";

    private static readonly HistoryFunction[] AppendsMostly =
    [
        HistoryFunction.Read, HistoryFunction.Append, HistoryFunction.Append, HistoryFunction.Read, HistoryFunction.Append,
        HistoryFunction.Delete, HistoryFunction.Write, HistoryFunction.Cas,
    ];

    [Theory]
    [InlineData(LinearizabilityModel.Register, 5)]
    [InlineData(LinearizabilityModel.Register, 50)]
    [InlineData(LinearizabilityModel.Cas, 5)]
    [InlineData(LinearizabilityModel.Cas, 50)]
    [InlineData(LinearizabilityModel.KeyValue, 5)]
    [InlineData(LinearizabilityModel.KeyValue, 50)]
    public void The_search_agrees_with_the_definition(LinearizabilityModel model, int infoPercent)
    {
        int linearizable = 0;
        int not = 0;
        Prop.ForAll(Choices(), choices =>
        {
            History history = Build(choices, model, infoPercent, infoPercent < 20 ? 20 : 40);
            bool expected = BruteForce.IsLinearizable(history.Operations);
            _ = expected ? linearizable++ : not++;
            Verdict result = LinearizabilityChecker.Check(history, model).Verdict;
            return result == (expected ? Verdict.Linearizable : Verdict.NotLinearizable);
        }).Check(Runs(3000));

        // Both verdicts must be common, or the agreement would prove little.
        Assert.InRange(linearizable, 300, 2700);
        Assert.InRange(not, 300, 2700);
    }

    /// <summary>Strings are appended to and reset, using a few fragments whose concatenations are ambiguous. Some outcomes are unknown.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(20)]
    [InlineData(60)]
    public void The_search_agrees_with_the_definition_about_appends(int infoPercent)
    {
        int linearizable = 0;
        int not = 0;
        Prop.ForAll(Choices(), choices =>
        {
            History history = Build(choices, LinearizabilityModel.KeyValue, infoPercent, infoPercent < 40 ? 25 : 45, AppendsMostly);
            bool expected = BruteForce.IsLinearizable(history.Operations);
            _ = expected ? linearizable++ : not++;
            Verdict result = LinearizabilityChecker.Check(history, LinearizabilityModel.KeyValue).Verdict;
            return result == (expected ? Verdict.Linearizable : Verdict.NotLinearizable);
        }).Check(Runs(4000));
        Assert.InRange(linearizable, 400, 3600);
        Assert.InRange(not, 400, 3600);
    }

    [Property(MaxTest = 3000, StartSize = 60, EndSize = 100, Replay = Seed)]
    public Property An_order_of_appends_that_the_search_finds_is_a_proof() =>
        Prop.ForAll(Choices(), choices =>
        {
            History history = Build(choices, LinearizabilityModel.KeyValue, 40, 10, AppendsMostly);
            if (history.Operations.Count == 0)
                return true;
            var search = new LinearizationSearch(KeyProblem.Build(history.Operations, int.MaxValue), 1000);
            return search.Run() != Verdict.Linearizable
                || BruteForce.Proves([.. search.Order().Select(s => s.Source)], history.Operations);
        });

    [Property(MaxTest = 3000, StartSize = 60, EndSize = 100, Replay = Seed)]
    public Property An_order_that_the_search_finds_is_a_proof() =>
        Prop.ForAll(Choices(), choices =>
        {
            History history = Build(choices, LinearizabilityModel.KeyValue, 20);
            if (history.Operations.Count == 0)
                return true;
            var search = new LinearizationSearch(KeyProblem.Build(history.Operations, int.MaxValue), 1000);
            return search.Run() != Verdict.Linearizable
                || BruteForce.Proves([.. search.Order().Select(s => s.Source)], history.Operations);
        });

    [Property(MaxTest = 3000, StartSize = 60, EndSize = 100, Replay = Seed)]
    public Property The_reported_operation_is_the_one_whose_completion_made_the_history_non_linearizable() =>
        Prop.ForAll(Choices(), choices =>
        {
            History history = Build(choices, LinearizabilityModel.KeyValue, 10);
            if (LinearizabilityChecker.Check(history, LinearizabilityModel.KeyValue).Violation is not { } violation)
                return true;
            int culprit = violation.Unplaceable.CompletePosition;
            return violation.IsEarliest
                && BruteForce.IsLinearizable(FirstEvents(history, culprit).Operations)
                && !BruteForce.IsLinearizable(FirstEvents(history, culprit + 1).Operations);
        });

    [Property(MaxTest = 1000, StartSize = 60, EndSize = 100, Replay = Seed)]
    public Property A_tight_bound_gives_the_same_verdict_or_none() =>
        Prop.ForAll(Choices(), choices =>
        {
            History history = Build(choices, LinearizabilityModel.KeyValue, 20);
            var tight = new LinearizabilityOptions { ConfigurationsMax = 3 };
            Verdict free = LinearizabilityChecker.Check(history, LinearizabilityModel.KeyValue).Verdict;
            Verdict bounded = LinearizabilityChecker.Check(history, LinearizabilityModel.KeyValue, tight).Verdict;
            return bounded == free || bounded == Verdict.Undecided;
        });

    /// <summary>The same settings as in the attributes of the other properties.</summary>
    private static Config Runs(int count) =>
        Config.QuickThrowOnFailure.WithMaxTest(count).WithStartSize(60).WithEndSize(100)
            .WithReplay(new Replay(new Rnd(20260729, 1), Microsoft.FSharp.Core.FSharpOption<int>.None));

    private static Arbitrary<int[]> Choices() => Gen.Choose(0, (1 << 24) - 1).ArrayOf().ToArbitrary();

    // Each number is one event of one of four processes. So that both verdicts are common, most reads return the value that an atomic
    // copy of the key holds when they complete, and most other operations take effect on that copy when they complete.
    private static History Build(
        int[] choices, LinearizabilityModel model, int infoPercent, int strangePercent = 25, HistoryFunction[]? mix = null)
    {
        var recorder = new HistoryRecorder();
        var open = new Dictionary<long, (HistoryFunction Function, HistoryValue Value, HistoryValue NewValue)>();
        HistoryValue state = HistoryValue.Null;
        int operations = 0;
        for (int i = 0; i < choices.Length; i++)
        {
            int choice = choices[i];
            int Take(int count)
            {
                int taken = choice % count;
                choice /= count;
                return taken;
            }

            long process = Take(4);
            var now = TimeSpan.FromTicks(i);
            HistoryValue Any() => HistoryValue.From(Take(4) switch { 0 => null, 1 => "a", 2 => "b", _ => "ab" });
            if (!open.Remove(process, out var invoked))
            {
                if (++operations > OperationsMax)
                    continue;
                int functions = model switch { LinearizabilityModel.Register => 2, LinearizabilityModel.Cas => 3, _ => 5 };
                HistoryFunction function = mix is null ? (HistoryFunction)Take(functions) : mix[Take(mix.Length)];
                HistoryValue value = function is HistoryFunction.Read or HistoryFunction.Delete ? HistoryValue.Null : Any();
                if (function == HistoryFunction.Append && value == HistoryValue.Null)
                    value = HistoryValue.From("a");
                HistoryValue newValue = function == HistoryFunction.Cas ? Any() : HistoryValue.Null;
                if (function == HistoryFunction.Cas)
                    recorder.InvokeCas(process, Script.Key, value, newValue, now);
                else
                    recorder.Invoke(process, function, Script.Key, value, now);
                open.Add(process, (function, value, newValue));
                continue;
            }

            HistoryValue read = Take(100) < strangePercent ? Any() : state;
            bool lost = Take(100) < strangePercent;
            bool matches = invoked.Function != HistoryFunction.Cas || invoked.Value == state;
            if (Take(100) < infoPercent)
            {
                recorder.Info(process, now);
                lost |= Take(2) == 0;
            }
            else if (matches)
            {
                recorder.Ok(process, now, read);
            }
            else
            {
                recorder.Fail(process, now);
            }

            if (lost || !matches)
                continue;
            state = invoked.Function switch
            {
                HistoryFunction.Write => invoked.Value,
                HistoryFunction.Cas => invoked.NewValue,
                HistoryFunction.Delete => HistoryValue.Null,
                HistoryFunction.Append => HistoryValue.From(state.Text + invoked.Value.Text),
                _ => state,
            };
        }

        return recorder.ToHistory();
    }

    private static History FirstEvents(History history, int count)
    {
        // An operation that later fails is omitted from every prefix, because the checker knows from the start that it had no effect.
        var failed = history.Operations.Where(o => o.Outcome == OperationResult.Fail)
            .SelectMany(o => new[] { o.InvokePosition, o.CompletePosition })
            .ToHashSet();
        return History.From([.. history.Events.Take(count).Where((_, position) => !failed.Contains(position))]);
    }
}
