namespace DEngine.Configuration.Loading;

/// <summary>Finds the known name that an unknown one was probably meant to be.</summary>
internal static class NearestName
{
    /// <summary>The maximum number of characters that are compared, so that a file of nonsense does not take long to process.</summary>
    private const int ComparedCharactersMax = 128;

    /// <summary>
    /// Returns the candidate with the smallest edit distance to the name, ignoring case. The correct name in the wrong table counts as one edit, so
    /// <c>election.election_timeout_min</c> matches the field in raft.election. In a tie, the first candidate wins. A name that resembles no candidate gets one
    /// from its own table.
    /// </summary>
    public static string Of(string name, IEnumerable<string> candidates)
    {
        string written = Fold(name);
        string table = written[..^Last(written).Length];
        return candidates.MinBy(candidate => Steps(Fold(candidate))) ?? throw new ArgumentException("there must be candidates", nameof(candidates));

        int Steps(string known) => Distance(written, known) switch
        {
            var steps when Last(known) == Last(written) => Math.Min(1, steps),
            var steps when steps > Last(written).Length && !known.StartsWith(table, StringComparison.Ordinal) => steps + ComparedCharactersMax,
            var steps => steps,
        };
    }

    /// <summary>Levenshtein's distance, one row at a time.</summary>
    internal static int Distance(string from, string to)
    {
        int[] row = [.. Enumerable.Range(0, to.Length + 1)];
        for (int i = 1; i <= from.Length; i++)
        {
            int diagonal = row[0];
            row[0] = i;
            for (int j = 1; j <= to.Length; j++)
            {
                int replaced = diagonal + (from[i - 1] == to[j - 1] ? 0 : 1);
                diagonal = row[j];
                row[j] = Math.Min(replaced, 1 + Math.Min(row[j], row[j - 1]));
            }
        }
        return row[^1];
    }

    private static string Fold(string name) => name[..Math.Min(name.Length, ComparedCharactersMax)].ToUpperInvariant();

    private static string Last(string path) => path[(path.LastIndexOf('.') + 1)..];
}
