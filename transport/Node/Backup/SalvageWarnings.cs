using DEngine.Core.StateMachine.KeyValue;
using DEngine.Storage.Backups.Salvaging;

namespace DEngine.Directories;

/// <summary>Describes what a salvage could not save, for an application.</summary>
internal static class SalvageWarnings
{
    /// <param name="missing">Why acknowledged entries may be missing, or an empty string.</param>
    /// <param name="keys">The parts of the key-value store that the backup lacks.</param>
    public static List<string> Of(string missing, LostKeys keys)
    {
        List<string> lines = missing.Length > 0 ? [missing] : [];
        if (keys.HistoryFrom > 0) lines.Add($"The history before revision {keys.HistoryFrom} was not saved.");
        if (keys.UnnamedVersions > 0) lines.Add($"Up to {keys.UnnamedVersions} keys are lost, and cannot be listed: their names were in the corrupted files.");
        foreach ((byte[] key, KeyLoss loss) in keys.All)
            lines.Add($"{loss switch { KeyLoss.Lost => "lost", KeyLoss.MayBeLost => "may be lost", _ => "may be old" }}: {KeyFormatter.Of(key)}");
        return lines;
    }
}
