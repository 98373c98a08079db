using System.CommandLine;
using System.Text.Json;

namespace DEngine.Server.CommandLine.Cluster;

internal sealed class ShowClusterCommand(Terminal terminal) : ClusterCommand(terminal)
{
    private string _readinessReport = "";

    protected override Command Define() =>
        new("cluster", "Show the members, the leader, the term and each member's replication progress") { Aliases = { "status" } };

    protected override async Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken)
    {
        ClusterReply reply = await cluster.GetAsync("/cluster", cancellationToken).ConfigureAwait(false);
        if (await cluster.Survey!.DescribeAsync().ConfigureAwait(false) is { Length: > 0 } lines)
            _readinessReport = (await cluster.Survey.MissingMajorityAsync().ConfigureAwait(false) ?? "not ready:") + lines + Environment.NewLine;
        return reply;
    }

    protected override int Show(ParseResult parsed, byte[] body)
    {
        ClusterResponseBody response = JsonSerializer.Deserialize(body, ApiJson.Default.ClusterResponseBody)!;
        string leader = response.Leader is { } known ? $"node {known.Id} at {known.Address}" : "none";
        Terminal.Out.WriteLine($"leader {leader}, term {response.Term}");
        Terminal.Out.WriteLine(
            $"as node {response.NodeId} sees it: committed {response.CommitIndex}, applied {response.AppliedIndex}, last {response.LastIndex}, "
                + $"durable {response.DurableIndex}");
        Terminal.Out.WriteLine(
            $"its log begins at {response.FirstIndex}, its newest snapshot ends at {response.SnapshotIndex}; feature level {response.FeatureLevel}");
        if (response.Recovering is { } reason)
            Terminal.Out.WriteLine(
                $"it is recovering ({reason}): it has lost entries that it acknowledged, and does not vote or count toward a quorum until it has caught up");
        if (response.Standing is { } standing && standing != EngineStatus.MemberStanding)
            Terminal.Out.WriteLine($"THIS NODE DOES NOT COUNT AS A MEMBER ({standing}): it neither votes nor serves requests, "
                + "and may know nothing about the cluster; query another node with --endpoints, and see docs/operating/recovery.md");
        Terminal.Out.WriteLine(
            $"its state has digest {response.Digest ?? "-"}; a majority has confirmed its state up to entry {response.ConfirmedDigestIndex}");
        if (response.DoubtIndex > 0)
            Terminal.Out.WriteLine($"THIS NODE HAS DIVERGED from another node at entry {response.DoubtIndex}, "
                + "and serves no requests until a majority has decided which state is correct");
        if (response.BackupAgeSeconds >= 0)
            Terminal.Out.WriteLine("the archive "
                + $"{(response.BackupRevision > 0 ? $"reaches revision {response.BackupRevision}" : "has no known restore point yet")}, "
                + $"and is {response.BackupAgeSeconds} s behind");
        if (response.BackupLeftBehind is { } lineage)
            Terminal.Out.WriteLine($"THE ARCHIVE HAS A LATER STATE than this empty node, in lineage {lineage}. See docs/operating/runbook.md");
        if (response.BackupProblem is { } late)
            Terminal.Out.WriteLine($"THE ARCHIVE IS LATE. {late}");
        foreach (FailedMigrationResponseBody database in response.FailedMigrations ?? [])
            Terminal.Out.WriteLine($"A MIGRATION OF {database.Name} HAS FAILED: its schema is at version {database.SchemaVersion} instead of "
                + $"{database.Version}. See `dengine machine list`");
        foreach (AlertResponseBody alert in response.CriticalAlerts ?? [])
            Terminal.Out.WriteLine($"CRITICAL ON NODE {response.NodeId}: {alert.Message} Look up {alert.Name} in docs/operating/runbook.md");
        Terminal.Out.WriteLine($"the members as node {response.MembersSeenBy} sees them:");
        int width = response.Members.Select(member => $"{member.Address}  ".Length).Append(24).Max();
        Terminal.Out.WriteLine(
            $"{"node",-6}{"address".PadRight(width)}{"role",-14}{"status",-15}{"match",10}{"lag",8}{"last heard",12}{"round trip",12}  digest");
        foreach (MemberResponseBody member in response.Members)
        {
            Terminal.Out.WriteLine(
                $"{member.Id,-6}{(member.Address ?? "").PadRight(width)}{member.Role,-14}{member.Problem ?? member.Status,-15}"
                + $"{Number(member.MatchIndex),10}{Number(member.Lag),8}"
                + $"{Time(member.LastHeardMs),12}{Time(member.RoundTripUs / 1000.0),12}  {Digest(member)}");
        }

        foreach (MemberResponseBody member in response.Members)
        {
            if (member.CatchUpStage is { } stage) Terminal.Out.WriteLine($"node {member.Id} is catching up: {Describe(stage)}");
            if (member.Preference is null) continue;
            Terminal.Out.WriteLine($"node {response.MembersSeenBy} lists node {member.Id} as a preferred leader{DescribePreference(member)}");
            if (member is { Preference: not "waiting", PreferenceDelayMs: { } left })
                Terminal.Out.WriteLine(
                    $"  a transfer has suspended the preference for another {(left + 59_999) / 60_000} min; `dengine transfer {member.Id}` ends that");
        }

        Terminal.Out.Write(_readinessReport);
        return ExitCode.Done;
    }

    private static string Describe(string stage) => stage switch
    {
        "awaits_state" => "the leader is preparing a snapshot for it",
        "receives_state" => "it is receiving the leader's snapshot",
        "builds_state" => "it has received the leader's snapshot and is building its state from it",
        "receives_log" => "it has installed the leader's snapshot and is receiving the entries that follow it",
        _ => "it is in a stage that this release does not recognize",
    };

    private static string DescribePreference(MemberResponseBody member) => (member.Preference, (member.PreferenceDelayMs + 999) / 1000) switch
    {
        ("waiting", > 0 and var seconds) => $": leadership moves to it in {seconds} s, if it stays healthy",
        ("waiting", _) => ": leadership moves to it once the leader services have stopped, and no membership change or snapshot transfer is in progress",
        ("not_voter", _) => ", but it is a learner or a witness",
        ("unreachable", _) => ", but it is unreachable",
        ("storage_full", _) => ", but its disk is full",
        ("behind", _) => ", but it has not caught up",
        ("state_machine_unavailable", _) => ", but one of its state machines is halted or missing",
        _ => "",
    };

    private static string Time(double? milliseconds) => milliseconds switch
    {
        null => "-",
        < 1000 => $"{milliseconds:0.#} ms",
        _ => $"{milliseconds / 1000:0.#} s",
    };

    /// <summary>Formats a member's digest with its entry's index, because digests of different entries cannot be compared.</summary>
    private static string Digest(MemberResponseBody member) => member.Digest is { } digest ? $"{digest} at {Number(member.DigestIndex)}" : "-";

    /// <summary>Formats a number that may be missing, because only the leader knows the other members' progress.</summary>
    private static string Number(long? number) => number?.ToString(System.Globalization.CultureInfo.InvariantCulture) ?? "-";
}
