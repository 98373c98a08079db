using DEngine.Simulation.Scenarios;

namespace DEngine.Simulation.Tests.Scenarios;

/// <summary>When a line cannot be parsed, the message names the line, the problem, and the correct form.</summary>
public sealed class WrongLinesTests
{
    [Theory]
    [InlineData("nodes 10", "invalid number of nodes: '10' is not a whole number from 1 to 9")]
    [InlineData("election 100", "'100' is not a valid time range; write a range as 1ms..5ms, or 1ms")]
    [InlineData("election 5ms..1ms", "'5ms..1ms' is not a valid time range; write a range as 1ms..5ms, or 1ms")]
    [InlineData("keeps-order maybe", "'maybe' is neither yes nor no")]
    [InlineData("drift 2", "invalid drift: '2' is not a number from 0 to 0.5")]
    [InlineData("lease 100ms", "'lease' is 100ms, and must be below ")]
    [InlineData("heartbeat 500ms", "'heartbeat' is 500ms, and must be below 50ms: half of the shortest 'election' timeout")]
    [InlineData("election 30ms..60ms", "'heartbeat' is 20ms, and must be below 15ms")]
    [InlineData("election 100ms", "'election' must be a range that begins above 0s and ends later")]
    [InlineData("election 1s..9999s", "'election' must be at most 3600s")]
    [InlineData("think 9999s", "'think' must be at most 3600s")]
    [InlineData("digest-interval 0s", "'digest-interval' must be above 0s")]
    [InlineData("nodes 3, spares 3", "'spares' must be below 'nodes', which is 3")]
    [InlineData("witnesses 1\nnodes 2", "'witnesses 1' makes n3 a witness; set 'nodes' to 3 or more")]
    [InlineData("nodes 3\nnodes 5", "'nodes' is already set on line 2")]
    [InlineData("mem-first no, flush-entries 5", "'flush-entries' overrides 'mem-first no'")]
    [InlineData("scrub-pace 5, scrub no", "'scrub' overrides 'scrub-pace 5'")]
    [InlineData("nodes 5", "nothing happens in this scenario")]
    [InlineData("preset n1 term 1 log 3 2 1", "the terms in a log must be from 1 to ")]
    [InlineData("preset n1 term 9999999999", "n2 is more than 2147483648 terms behind another node")]
    [InlineData("inflight 1000000000", "invalid inflight: '1000000000' is not a whole number from 1 to 65536")]
    [InlineData("clients 0\nc0 get x", "'c0' is not a client; set 'clients' to 1 or more")]
    [InlineData("preset n1 log 0", "the terms in a log must be from 1 to ")]
    [InlineData("preset n1 voted for n2", "there is no vote in term 0")]
    [InlineData("preset n1 log 1\npreset n1 log 2", "n1 already has a preset")]
    [InlineData("preset n1 log 1 3\npreset n2 log 2 3", "n1 has the same entry 2 but a different entry 1")]
    [InlineData("disk-bytes 100\npreset n1 log 1", "this preset needs more disk space; set 'disk-bytes' to ")]
    [InlineData("preset n1 log 1x99999 2x2", "a log is written as terms and runs of terms, such as 1x3 4 4 5; it has at most 100000 entries")]
    [InlineData("send n1>n2 AppendRequest term 1 entries 1x99999999",
        "entries come last, and are written as terms and runs of terms, such as 1x3 4 4 5; at most 100000")]
    [InlineData("send n1>n2 Heartbeat term 1 term 2", "'term' is specified twice")]
    [InlineData("wait 79228162514264337593543950335s", "'79228162514264337593543950335s' is not a valid time")]
    [InlineData("finish leaving n1 99", "'99' is not a state in which to leave a node")]
    [InlineData("finish leaving n1 Down leaving n1 Deaf", "n1 has two 'leaving' clauses")]
    [InlineData("thread n1 lease-get x at 99", "'99' is not a point in a pass")]
    [InlineData("preset n1 term 1 log 1 2", "the node's term 1 is lower than the term of its last entry, 2")]
    [InlineData("preset n1 log one", "a log is written as terms and runs of terms, such as 1x3 4 4 5")]
    [InlineData(
        "explode n1",
        "unknown statement 'explode'; a line must begin with wait, until, expect, never, elect, campaign, count, repeat, finish, or a step")]
    [InlineData("elect", "a node, such as n1, is missing at the end of the line")]
    [InlineData("elect n4", "'n4' is not a node; the nodes are n1 to n3")]
    [InlineData("elect n1 now", "unexpected 'now'; the line should end before it")]
    [InlineData("wait 3", "'3' is not a valid time; write the time to wait as a number with s, ms or us, such as 150ms")]
    [InlineData("crash n1 loosing what was not synced", "unexpected 'loosing'; the line should end before it")]
    [InlineData("disk n1 fails reading 1", "'reading' is not a disk operation; expected write, sync, rename, create, syncdirectory, or 'change' for any")]
    [InlineData("cut n1 n2", "a cut needs links, such as n1>n2, or groups with | between them, such as n1 | n2 n3")]
    [InlineData("drop AppendRequest", "expected a link such as n1>n2 instead of 'AppendRequest'")]
    [InlineData("drop n1>n2 AppendRequests", "'AppendRequests' is not a kind of message; expected one of PreVoteRequest, ")]
    [InlineData("propose n1 3", "'3' is not a valid count; write a count as x3")]
    [InlineData("c1 get x", "'c1' is not a client; the clients are c0 to c0")]
    [InlineData("c0 increment x", "'increment' is not a client operation; expected get, lease-get, eventual-get, scan, ")]
    [InlineData("c0 put x 1\nc0 append y 1", "'1' is written a second time; give each write a value of its own, or use 'c0 works x10'")]
    [InlineData("c0 put country 5", "'country' is a counter because it begins with 'count', and only 'add' can change it")]
    [InlineData("send n1>n2 ClientGet", "ClientGet is not a message between nodes; expected one of PreVoteRequest, ")]
    [InlineData("send n1>n2 Heartbeat term 1 granted", "'granted' is not a field of Heartbeat; its fields are term, commit, round")]
    [InlineData("at 1s lose n1>c0 #1", "'at' has no effect here: this line applies to the whole run")]
    [InlineData("segment 1024", "invalid segment: '1024' is not a whole number from 4096 to ")]
    [InlineData("lose n1>n2 12", "'12' is not a frame number; write a frame number as #12")]
    [InlineData("finish leaving n1 Happy", "'Happy' is not a state in which to leave a node; expected one of Whole, Down, ")]
    [InlineData("end", "this 'end' has no 'repeat' above it")]
    [InlineData("repeat x3", "this 'repeat' has no 'end' below it")]
    [InlineData("wait 1s\nnodes 5", "'nodes' is a setting; settings must come before everything else")]
    [InlineData("wait 1s\ndown n1", "'down' must come after the settings, and before the first line that does something")]
    public void An_invalid_line_is_named_and_explained(string lines, string message)
    {
        FormatException wrong = Assert.Throws<FormatException>(() => ScenarioRunner.Run("a.scenario", $"# A comment.\n{lines}\n"));
        int line = 1 + lines.Split('\n').Length;
        Assert.StartsWith($"a.scenario:{line}: {message}", wrong.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("expect stuck\nexpect violation", "a run has only one verdict")]
    [InlineData("expect violation LIN DUR", "unexpected 'DUR'")]
    [InlineData("expect n1 is King", "'King' is not a role; expected one of Follower, PreCandidate, Candidate, Leader")]
    [InlineData("expect n1 rich", "'rich' is not a node condition; expected leads, down, is, replaced, older-image, outdated, level, members, has lease, log, "
        + "holds, term, commit, applied, last, durable, first, snapshot, refused or missing")]
    [InlineData("expect n1 commit > 3", "invalid number: '>' is not a whole number from 0 to ")]
    [InlineData("expect n1 leads and n2 leads or n3 leads", "a line cannot have both 'and' and 'or'; write two lines, or remove one")]
    [InlineData("expect c0 great", "'great' is not an outcome; expected ok, failed, unknown, busy or done")]
    [InlineData("until n1 leads within", "the time after 'within' is missing at the end of the line")]
    public void An_invalid_condition_is_named_and_explained(string lines, string message) => An_invalid_line_is_named_and_explained(lines, message);

    [Theory]
    [InlineData("", "nothing happens in this scenario")]
    [InlineData("heartbeat 500ms\nnodes 5\nfinish", "'heartbeat' is 500ms")]
    [InlineData("repeat x3\nend\nfinish", "nothing happens between this 'repeat' and its 'end'")]
    [InlineData("repeat x100000\nheal\nheal\nheal\nend", "this 'repeat' produces more than 200000 steps")]
    public void The_line_that_is_named_need_not_be_the_last(string text, string message) =>
        Assert.StartsWith($"a:1: {message}", Assert.Throws<FormatException>(() => ScenarioRunner.Run("a", text)).Message, StringComparison.Ordinal);
}
