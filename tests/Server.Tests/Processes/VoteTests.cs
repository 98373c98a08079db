using System.Globalization;
using System.Text.RegularExpressions;

namespace DEngine.Server.Tests.Processes;

/// <summary>Checks, from a real node's system calls, what has reached the disk when it sends a vote or a vote request.</summary>
public sealed partial class VoteTests : IDisposable
{
    private const string Calls = "pwrite64,fdatasync,sendto,sendmsg";

    /// <summary>"/wal-" in hexadecimal, as strace prints every string here.</summary>
    private const string LogName = @"\x2f\x77\x61\x6c\x2d";

    /// <summary>Kinds of messages, docs/internals/wire-format.md.</summary>
    private const int VoteRequest = 3, VoteResponse = 4;

    /// <summary>Offsets in a frame. The body follows the lengths, checksums and kind. A vote's body is the term and whether it is granted.</summary>
    private const int Kind = 12, Body = 20, Granted = Body + 8;

    /// <summary>The layout of the log's records (docs/internals/wal-format.md).</summary>
    private const int RecordHeader = 48, RecordAlignment = 8, HardStateRecord = 2, FirstSegmentMark = 0x57A1 ^ 1;

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("dengine-strace-");

    public void Dispose() => _directory.Delete(recursive: true);

    [StraceFact]
    public async Task Term_and_vote_are_synced_before_a_vote_or_a_vote_request_is_sent()
    {
        using RealCluster cluster = new();
        for (int node = 1; node <= 3; node++) cluster.Start(node, ["strace", .. Strace.Options(OutputOf(node), Calls, hexadecimal: true)]);
        await cluster.LeaderAsync();
        for (int node = 1; node <= 3; node++) await cluster[node].TerminateTracedAsync();

        int requests = 0, votes = 0;
        for (int node = 1; node <= 3; node++)
        {
            List<string> calls = Strace.Read(OutputOf(node));
            for (int i = 0; i < calls.Count; i++)
            {
                foreach (byte[] frame in Frames(calls[i]))
                {
                    bool isVote = frame[Kind] == VoteResponse && frame[Granted] == 1;
                    if (!isVote && frame[Kind] != VoteRequest) continue;
                    AssertSynced(calls, i, BitConverter.ToInt64(frame, Body));
                    if (isVote) votes++;
                    else requests++;
                }
            }
        }

        Assert.True(requests > 0 && votes > 0, $"{requests} requests for votes and {votes} votes were seen");
    }

    /// <summary>Asserts that the vote of that term was written to the log, and the log was synced, before the message was sent.</summary>
    private static void AssertSynced(List<string> calls, int vote, long term)
    {
        int written = calls.FindLastIndex(vote, call => IsOfLog(call, "pwrite64") && HoldsVote(call, term));
        int synced = written < 0 ? -1 : calls.FindIndex(written, call => IsOfLog(call, "fdatasync") && call.EndsWith("= 0", StringComparison.Ordinal));
        string story = string.Join('\n', calls.Take(vote + 1));
        Assert.True(written >= 0 && synced > written && synced < vote, $"vote of term {term} in call {vote}, written {written}, synced {synced}:\n{story}");
    }

    /// <summary>Whether the written bytes contain the record of a vote in this term (docs/internals/wal-format.md).</summary>
    private static bool HoldsVote(string call, long term)
    {
        byte[] bytes = [.. Hexadecimal().Matches(call[call.IndexOf(',', StringComparison.Ordinal)..]).SelectMany(text => BytesOf(text))];
        for (int at = 0; at + RecordHeader <= bytes.Length; at += RecordAlignment)
        {
            bool isHardState = bytes[at + 12] == HardStateRecord && BitConverter.ToUInt16(bytes, at + 14) == FirstSegmentMark;
            if (isHardState && BitConverter.ToInt64(bytes, at + 16) != 0 && BitConverter.ToInt64(bytes, at + 24) == term) return true;
        }

        return false;
    }

    private static byte[] BytesOf(Match text) => Convert.FromHexString(text.Groups["bytes"].Value.Replace("\\x", "", StringComparison.Ordinal));

    private static bool IsOfLog(string call, string name) =>
        call.StartsWith(name + "(", StringComparison.Ordinal)
            && call[..call.IndexOf('>', StringComparison.Ordinal)].Contains(LogName, StringComparison.Ordinal);

    /// <summary>Returns the complete peer frames that a system call sends. There are none if it is not a send, or sends something else.</summary>
    private static IEnumerable<byte[]> Frames(string call)
    {
        if (!call.StartsWith("send", StringComparison.Ordinal)) yield break;
        foreach (Match text in Hexadecimal().Matches(call))
        {
            byte[] bytes = BytesOf(text);
            for (int at = 0; at + Body <= bytes.Length;)
            {
                int length = BitConverter.ToInt32(bytes, at);
                if (length < 1 || at + Kind + length > bytes.Length) break;
                yield return bytes[at..(at + Kind + length)];
                at += Kind + length;
            }
        }
    }

    private string OutputOf(int node) => Path.Combine(_directory.FullName, node.ToString(CultureInfo.InvariantCulture));

    [GeneratedRegex("\"(?<bytes>(\\\\x[0-9a-f]{2})+)\"")]
    private static partial Regex Hexadecimal();
}
