using DEngine.Simulation.Runs;

namespace DEngine.Simulation.Shrinking;

/// <summary>
/// Decides whether two runs failed in the same way. They must violate the same guarantee. For an invariant of the code it must be the same invariant, and for
/// liveness the same lack of progress.
/// </summary>
internal static class FailureKind
{
    private const int WordsOfStuck = 2;

    /// <summary>Returns a key that is equal for runs that failed in the same way.</summary>
    public static string Of(RunResult result) => result.Tag switch
    {
        "INV" => $"{result.Verdict} INV {NumberOf(result.Reason)}",
        "LIVE" => $"{result.Verdict} LIVE {string.Join(' ', WordsOf(result.Reason).Skip(1).Take(WordsOfStuck))}",
        _ => $"{result.Verdict} {result.Tag}",
    };

    /// <summary>Returns the words of a reason, without the numbers and names that differ from run to run.</summary>
    private static IEnumerable<string> WordsOf(string reason) => reason.Split(' ').Where(word => !word.Any(char.IsAsciiDigit));

    /// <summary>Returns the invariant's number, such as X2, which appears in parentheses. If there is no number, returns the words of the message.</summary>
    private static string NumberOf(string reason)
    {
        foreach (string part in reason.Split('(').Skip(1))
        {
            string number = part.Split(')')[0].Split(' ')[^1];
            if (number.Length > 1 && char.IsAsciiLetterUpper(number[0]) && number.AsSpan(1).ContainsAnyInRange('0', '9')) return number;
        }

        return string.Join(' ', WordsOf(reason.Split('(')[0]));
    }
}
