using System.Text;

namespace DEngine.Testing;

/// <summary>Compares state machines and their snapshots, and shows the first place at which they differ.</summary>
internal static class MachineComparison
{
    private const int ShownMax = 60;
    private const int ShownBeforeDifference = 20;

    /// <param name="one">The state machine whose results are shown first.</param>
    /// <param name="other">A state machine that has applied the same entries.</param>
    /// <param name="which">Completes the sentence "Two state machines differ".</param>
    public static void MustBeAlike(MachineUnderTest one, MachineUnderTest other, string which)
    {
        // The earliest wrong reply is closest to the cause.
        for (int i = Math.Min(one.Replies.Count, other.Replies.Count); i > 0; i--)
        {
            byte[] left = one.Replies[^i], right = other.Replies[^i];
            if (left.AsSpan().SequenceEqual(right)) continue;
            throw new ConformanceException($"Two state machines differ {which}: the replies to entry {one.Index + 1 - i} are {ShowDifference(left, right)}.");
        }

        ulong digest = one.Machine.ComputeDigest(), otherDigest = other.Machine.ComputeDigest();
        Expect.That(digest == otherDigest, $"Two state machines differ {which}: the digests are {digest:x16} and {otherDigest:x16}.");
        MustBeSame(one.Snapshot(), other.Snapshot(), $"two state machines, {which}");
        (string? seen, string? otherSeen) = (one.VisibleState, other.VisibleState);
        if (seen == otherSeen) return;
        string difference = ShowDifference(Encoding.UTF8.GetBytes(seen ?? ""), Encoding.UTF8.GetBytes(otherSeen ?? ""));
        throw new ConformanceException($"Two state machines differ {which}: their readers see different states. ReadPublished returns {difference}.");
    }

    public static void MustBeSame(List<byte[]> expected, List<byte[]> found, string which)
    {
        for (int i = 0; i < Math.Min(expected.Count, found.Count); i++)
        {
            if (expected[i].AsSpan().SequenceEqual(found[i])) continue;
            throw new ConformanceException(
                $"Two snapshots differ ({which}): piece {i + 1} of {expected.Count} differs at byte {expected[i].AsSpan().CommonPrefixLength(found[i])}, "
                + $"and has {expected[i].Length} and {found[i].Length} bytes: {ShowDifference(expected[i], found[i])}.");
        }

        Expect.That(expected.Count == found.Count, $"Two snapshots differ ({which}): they have {expected.Count} and {found.Count} pieces.");
    }

    public static bool AreSame(List<byte[]> one, List<byte[]> other) =>
        one.Count == other.Count && one.Zip(other).All(pair => pair.First.AsSpan().SequenceEqual(pair.Second));

    /// <summary>Shows the start of the bytes: as text if they are printable, and otherwise in hexadecimal.</summary>
    public static string Show(ReadOnlySpan<byte> bytes) => Show(bytes, start: 0);

    private static string ShowDifference(ReadOnlySpan<byte> one, ReadOnlySpan<byte> other)
    {
        int start = Math.Max(one.Length, other.Length) <= ShownMax ? 0 : Math.Max(0, one.CommonPrefixLength(other) - ShownBeforeDifference);
        return $"{Show(one, start)} and {Show(other, start)}";
    }

    private static string Show(ReadOnlySpan<byte> bytes, int start)
    {
        ReadOnlySpan<byte> shown = bytes.Slice(start, Math.Min(ShownMax, bytes.Length - start));
        (string before, string after) = (start > 0 ? "..." : "", start + shown.Length < bytes.Length ? "..." : "");
        return shown.IsEmpty || shown.ContainsAnyExceptInRange((byte)' ', (byte)'~')
            ? $"[{before}{Convert.ToHexString(shown)}{after}]"
            : $"\"{before}{Encoding.ASCII.GetString(shown)}{after}\"";
    }
}
