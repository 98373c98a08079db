using System.Globalization;
using System.Text.RegularExpressions;

namespace DEngine.Mutants;

/// <summary>Reads what <c>dengine-sim sweep --stop-at-first</c> prints.</summary>
internal static partial class SweepOutput
{
    /// <param name="exitCode">The exit code, or null if the process was killed at the time limit.</param>
    /// <param name="output">Everything printed.</param>
    public static Outcome Read(int? exitCode, string output)
    {
        string[] lines = output.Split('\n');
        int first = Array.FindIndex(lines, line => FailedSeed().IsMatch(line));
        if (first >= 0)
        {
            long seed = long.Parse(FailedSeed().Match(lines[first]).Groups["seed"].Value, CultureInfo.InvariantCulture);
            string reason = first + 1 < lines.Length ? lines[first + 1].Trim() : "";
            return new Outcome(true, CheckerOf(reason), seed, reason);
        }

        return exitCode switch
        {
            0 => new Outcome(false, "", 0, "every seed passed"),
            null => new Outcome(false, "TIME", 0, "the sweep was stopped at its limit of time"),
            _ => new Outcome(true, "CRASH", 1, FirstError(lines)),
        };
    }

    /// <summary>Returns the first word of the reason, followed by the invariant's number if an invariant in the code failed.</summary>
    public static string CheckerOf(string reason)
    {
        Match parts = Reason().Match(reason);
        if (!parts.Success) return "?";
        string word = parts.Groups["word"].Value;
        Match number = InvariantNumber().Match(reason);
        return word == "INV" && number.Success ? $"INV {number.Groups["number"].Value}" : word;
    }

    private static string FirstError(string[] lines) =>
        lines.FirstOrDefault(line => line.Contains("xception", StringComparison.Ordinal)) ?? lines.LastOrDefault() ?? "";

    [GeneratedRegex(@"^seed (?<seed>\d+): [A-Z]{2,}")]
    private static partial Regex FailedSeed();

    [GeneratedRegex(@"^(?:\w+ at [\d.]+ s: )?(?<word>\w+)")]
    private static partial Regex Reason();

    [GeneratedRegex(@"\((?:invariant )?(?<number>[A-Z]\d+)\b")]
    private static partial Regex InvariantNumber();
}
