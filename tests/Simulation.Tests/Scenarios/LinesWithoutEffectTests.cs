using DEngine.Simulation.Scenarios;

namespace DEngine.Simulation.Tests.Scenarios;

/// <summary>A scenario must fail if one of its lines has no effect. In each case n1 leads, and the line with the star is that line.</summary>
public sealed class LinesWithoutEffectTests
{
    [Theory]
    [InlineData("crash n2; *crash n2", "n2 is down")]
    [InlineData("crash n2; *pause n2", "n2 is down")]
    [InlineData("crash n2; *campaign n2", "n2 is down")]
    [InlineData("crash n2; *send n2>n1 StaleTerm term 2", "n2 is down")]
    [InlineData("*restart n2", "n2 is still running")]
    [InlineData("finish leaving n2 Down; *restart n2", "n2 is permanently down")]
    [InlineData("stop n2; *stop n2", "n2 is stopping")]
    [InlineData("*resume n2", "n2 is not paused")]
    [InlineData("pause n1; wait 20ms; *transfer n1", "n1 is paused")]
    [InlineData("*members n2 n3 removed", "n2 is not the leader")]
    [InlineData("*elect n1", "n1 is already the leader")]
    [InlineData("isolate n2; wait 1s; *propose n2", "n2 has no known leader")]
    [InlineData("*accept-loss n2", "n2 is not recovering")]
    [InlineData("snapshot n1; wait 50ms; *snapshot n1", "n1 has applied nothing")]
    [InlineData("*rollback n2", "there is no image of n2")]
    [InlineData("*cut nothing", "it names no link")]
    [InlineData("*cut n2>n3; wait 1s", "the cut dropped no frame")]
    [InlineData("*cut n1>n2 for 1ms; wait 2ms; isolate n2; wait 1s", "the cut dropped no frame")]
    [InlineData("*isolate n2; finish leaving n2 CutOff", "the cut dropped no frame")]
    [InlineData("*clog n2>n3 for 50ms; wait 1s", "the clog held no frame")]
    [InlineData("*pause n2 for 1ms; wait 1s", "nothing was due at n2")]
    [InlineData("*slow n2 x9 for 1ms; wait 1s", "n2 made no pass")]
    [InlineData("*disk n2 hangs; wait 1s", "the disk had no job")]
    [InlineData("*heal", "no link is cut")]
    [InlineData("*clock n1 jumps 0s", "the clock jump is zero")]
    [InlineData("*clock n1 stands for 0s", "its duration is zero")]
    [InlineData("*disk n1 full for 0s", "its duration is zero")]
    [InlineData("*clock n1 rate 1", "the clock of n1 already has that rate")]
    [InlineData("*slow n1 x1; wait 1s", "x1 is the normal speed")]
    [InlineData("*postpone n1>n2 Heartbeat of term 1 #1 by 0s", "the frame's delay is zero")]
    [InlineData("*pass n1>n2", "these links have no rule")]
    [InlineData("*release n1>n2", "no such frame is held")]
    [InlineData("hold n1>n2; wait 50ms; isolate n2; wait 20ms; *release n1>n2", "n1>n2 is cut")]
    [InlineData("copy n1>n2; wait 50ms; crash n2; *release n1>n2; wait 1ms", "nothing arrived")]
    [InlineData("*send n2>n1 StaleTerm term 2; isolate n1; wait 1ms", "nothing arrived")]
    [InlineData("*drop n2>n3; wait 1s", "no frame matched the rule")]
    [InlineData("drop n1>n2; wait 50ms; *drop n1>n2; finish", "no frame matched the rule")]
    [InlineData("*lose n1>n2 Heartbeat of term 2 #1; finish", "no such frame was sent")]
    [InlineData("*lose n1>n2 Heartbeat of term 1 #1; postpone n1>n2 Heartbeat of term 1 #1 by 1ms", "a later line names the same frame")]
    [InlineData("*damage c0>n1 #1 at bit 1; c0 get x via n1; wait 1ms", "a client's message")]
    [InlineData("*echo n2 1 from 1 back TimeoutNow", "no such frame was sent to n2")]
    [InlineData("*forge n1>n2 second-heartbeat", "n2 could not detect the forgery")]
    [InlineData("*crash n2 leading term 1 before effect 1", "n2 was not elected in term 1")]
    [InlineData("*crash n2 before effect 99; wait 50ms", "the process never reached")]
    [InlineData("*thread n1 lease-get x at apply; wait 50ms", "no pass reached")]
    [InlineData("*corrupt n2; wait 50ms", "the process applied no command")]
    [InlineData("*corrupt n2; wait 5s", "the process applied no command")]
    [InlineData("*disk n2 fails rename 1; wait 50ms", "the disk never performed")]
    [InlineData("*disk n2 damages entry 2", "the disk of n2 has nothing there")]
    [InlineData("*disk n2 damages hard-state at 9999", "the disk of n2 has nothing there")]
    [InlineData("*disk n2 loses newest snapshot", "the disk of n2 has nothing there")]
    [InlineData("wipe n2; *disk n2 damages at 1", "the disk of n2 has nothing there")]
    [InlineData("disk n2 hangs in log; propose n1; wait 9ms; *disk n2 resumes in snapshots", "only what hangs")]
    [InlineData("disk n2 hangs; propose n1; wait 9ms; *disk n2 advances in snapshots", "no disk job is waiting")]
    [InlineData("*reset c0", "c0 has no open connection")]
    [InlineData("*restart c0", "c0 has nothing to forget")]
    [InlineData("c0 put x 1; *c0 put x 2; finish", "c0 did not start all of the line's operations")]
    [InlineData("*c0 works x1000; wait 50ms; finish", "c0 did not start all of the line's operations")]
    [InlineData("*c0 put x 1", "c0 did not start all of the line's operations")]
    [InlineData("*never n2 leads; finish", "nothing happens")]
    public void A_line_without_effect_fails_with_the_reason_unless_it_is_optional_or_recorded(string lines, string reason)
    {
        string text = $"elect n1; wait 50ms; {lines}".Replace(';', '\n');
        int line = text.Split('*')[0].Split('\n').Length;
        Assert.StartsWith($"a:{line}: this line has no effect: {reason}", Run(text, ""), StringComparison.Ordinal);
        Assert.StartsWith("a: as expected", Run(text, "maybe "), StringComparison.Ordinal);
        Assert.StartsWith("a: as expected", Run($"recorded\n{text}", ""), StringComparison.Ordinal);
    }

    private static string Run(string text, string star) => ScenarioRunner.Run("a", text.Replace("*", star, StringComparison.Ordinal)).ToString();
}
