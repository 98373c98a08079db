using DEngine.Simulation.Scenarios;
using DEngine.Simulation.Scenarios.Conditions;
using DEngine.Simulation.Scenarios.Language;

namespace DEngine.Simulation.Tests.Scenarios;

/// <summary>A condition that always held would let every scenario pass that uses it.</summary>
public sealed class ConditionTests
{
    private static readonly (string Lines, string Holds, string Fails)[] Cases =
    [
        ("", "n1 leads", "n2 leads"),
        ("", "somebody leads", "nobody leads"),
        ("", "n2 is Follower", "n2 is Candidate"),
        ("crash n2", "n2 down", "n3 down"),
        ("", "n1 leads and n2 term 1", "n1 leads and n2 leads"),
        ("", "n2 leads or n1 leads", "n2 leads or n3 leads"),
        ("propose n1; wait 500us", "all last >= 1", "all last >= 2"),
        ("", "n1 term <= 1", "n1 term <= 0"),
        ("", "n1 commit 1", "n1 commit 2"),
        ("", "n1 applied 1", "n1 applied 0"),
        ("disk n1 hangs; propose n1; wait 9ms", "n1 durable 1", "n1 durable 2"),
        ("", "n1 first 1", "n1 first 0"),
        ("snapshot n1; wait 9ms", "n1 snapshot 1", "n2 snapshot 1"),
        ("forge n3>n2 second-heartbeat; wait 1ms", "n2 refused 1", "n1 refused 1"),
        ("c0 works x9; wait 1s; crash n1; crash n3; disk n2 damages entry 2 over 40; crash n2 for 1ms; wait 3s", "n2 missing 2", "n2 missing 0"),
        ("c0 works x9; wait 1s; disk n2 damages entry 2 over 40; crash n2 for 1ms; wait 1100us", "n2 recovering", "n3 recovering"),
        ("wipe n3 for 1ms; wait 1s", "n3 replaced", "n2 replaced"),
        ("send n1>n2 IdentityNotice term 1 life 9; wait 1ms", "n2 older-image", "n3 older-image"),
        ("", "n1 members n1 n2 n3", "n1 members n1 n2 (n3)"),
        ("upgrade n1; wait 100ms", "n1 level 0.9", "n1 level 0.8"),
        ("upgrade n1; wait 100ms; install n3 0.8; stop n3 for 10ms; wait 1s", "n3 outdated", "n2 outdated"),
        ("", "n1 log 1", "n1 log empty"),
        ("c0 put x 1; wait 50ms", "n2 holds x 1", "n2 holds x nothing"),
        ("", "n1 has lease", "n2 has lease"),
        ("", "n1>n2 sent VoteRequest 1", "n2>n1 sent VoteRequest 1"),
        ("", "new leaders 1", "new leaders 2"),
        ("snapshot n1; wait 50ms", "run has Snapshots 1", "run has Snapshots 2"),
        ("c0 get x; wait 50ms", "c0 ok absent", "c0 failed"),
        ("c0 get x; wait 1us", "c0 busy", "c0 done"),
    ];

    [Fact]
    public void Each_condition_holds_where_it_should_and_not_elsewhere() => Assert.All(Cases, each =>
    {
        ScenarioResult holding = ScenarioRunner.Run("holds", TextOf(each.Lines, each.Holds));
        Assert.True(holding.IsAsExpected, holding.ToString());
        Assert.StartsWith($"expected {each.Fails};", ScenarioRunner.Run("fails", TextOf(each.Lines, each.Fails)).Problem, StringComparison.Ordinal);
    });

    [Fact]
    public void Every_kind_of_condition_and_every_checked_number_has_a_failing_case()
    {
        Condition[] failing =
            [.. Cases.Select(each => ScenarioParser.Read("a", TextOf("", each.Fails)).Statements.OfType<ExpectStatement>().Single().Condition)];
        IEnumerable<Type> kinds = typeof(Condition).Assembly.GetTypes().Where(type => type.IsSubclassOf(typeof(Condition)) && !type.IsAbstract);
        Assert.Empty(kinds.Except(failing.Select(condition => condition.GetType())));
        Assert.Empty(Enum.GetNames<CheckedNumber>().Except(Cases.SelectMany(each => each.Fails.Split(' ')), StringComparer.OrdinalIgnoreCase));
    }

    private static string TextOf(string lines, string condition) =>
        $"{(lines.StartsWith("upgrade", StringComparison.Ordinal) ? "level 0.1" : "")}; elect n1; wait 50ms; {lines}; expect {condition}".Replace(';', '\n');
}
