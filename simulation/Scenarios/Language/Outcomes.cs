using DEngine.Simulation.Checking.Histories;

namespace DEngine.Simulation.Scenarios.Language;

/// <summary>Reads and writes the words for the outcomes of a client operation.</summary>
internal static class Outcomes
{
    public static string Write(HistoryEventType type) => type switch
    {
        HistoryEventType.Ok => "ok",
        HistoryEventType.Fail => "failed",
        HistoryEventType.Info => "unknown",
        _ => "busy",
    };

    /// <summary>Parses an outcome. Returns false if the word is not an outcome.</summary>
    public static bool TryRead(string word, out HistoryEventType type)
    {
        foreach (HistoryEventType candidate in Enum.GetValues<HistoryEventType>())
        {
            type = candidate;
            if (Write(candidate) == word) return true;
        }

        type = default;
        return false;
    }
}
