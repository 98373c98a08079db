using System.Text.Json;
using DEngine.Server.CommandLine.Shared;
using DEngine.Storage.Backups.Salvaging;

namespace DEngine.Server.CommandLine.Snapshots;

/// <summary>
/// Reports what <c>snapshot save --salvage</c> could not save, as JSON and in human-readable form. Keys are escaped, so that a terminal prints them instead of
/// interpreting them.
/// </summary>
internal static class SalvageReport
{
    private static readonly (KeyLoss Loss, string Field, string Label)[] Kinds =
    [
        (KeyLoss.Lost, "lost", "lost"),
        (KeyLoss.MayBeLost, "may_be_lost", "may be lost"),
        (KeyLoss.MayBeOld, "may_be_old", "may be old"),
    ];

    public static void Write(Utf8JsonWriter json, LostKeys keys)
    {
        json.WriteStartObject("salvage");
        foreach ((KeyLoss loss, string field, _) in Kinds)
            WriteList(json, field, keys.All.Where(key => key.Value == loss).Select(static key => ScreenText.Show(key.Key)));
        WriteList(json, "damaged_pages", keys.CorruptedPages);
        json.WriteNumber("unnamed_versions", keys.UnnamedVersions);
        json.WriteNumber("history_from", keys.HistoryFrom);
        json.WriteEndObject();
    }

    /// <summary>Prints a line for each key, followed by the totals.</summary>
    public static void Show(TextWriter output, JsonElement report)
    {
        foreach ((_, string field, string label) in Kinds)
        {
            foreach (JsonElement key in report.GetProperty(field).EnumerateArray()) output.WriteLine($"{label}: {key.GetString()}");
        }

        if (report.GetProperty("history_from").GetInt64() is > 0 and var from) output.WriteLine($"The history before revision {from} was not saved.");
        string[] pages = [.. report.GetProperty("damaged_pages").EnumerateArray().Select(static page => page.GetString()!)];
        if (pages.Length == 0) return;
        output.WriteLine($"Missing or corrupted: {string.Join(", ", pages)}.");
        output.WriteLine($"Keys: {string.Join(", ", Kinds.Select(kind => $"{report.GetProperty(kind.Field).GetArrayLength()} {kind.Label}"))}.");
        if (report.GetProperty("unnamed_versions").GetInt64() is > 0 and var unnamed)
            output.WriteLine($"Up to {unnamed} more keys are lost, and cannot be listed: their names were in those files too.");
    }

    private static void WriteList(Utf8JsonWriter json, string field, IEnumerable<string> texts)
    {
        json.WriteStartArray(field);
        foreach (string text in texts) json.WriteStringValue(text);
        json.WriteEndArray();
    }
}
