using DEngine.Configuration;
using DEngine.Configuration.Loading;
using DEngine.Configuration.Schema;
using DEngine.Storage.Archive;
using Microsoft.Extensions.Logging;

namespace DEngine.Archive;

/// <summary>Handles <c>backup.encryption_key_path</c> for a node, both when its configuration is validated and at startup.</summary>
internal static partial class NodeEncryption
{
    public static void Check(BackupOptions options, ConfigurationDiagnostics ledger, ReadingPurpose purpose)
    {
        if (options.EncryptionKeyPath is not { } path || !ledger.AreUsable(FieldPaths.BackupKey)) return;

        // Reject a key in place of a path, because anything that displays the settings would reveal it.
        if (ArchiveKey.ContainsKey(path)) ledger.ReportAcross(FieldPaths.BackupKey, "a key", $"the path of {KeyFile.Allowed}");
        else if (options.To is null) ledger.Notice($"{FieldPaths.BackupKey}: has no effect without {FieldPaths.BackupTo}; it encrypts only the archive");
        else if (purpose != ReadingPurpose.Offline) CheckFile(path, ledger);
    }

    /// <exception cref="ConfigurationException">The key file cannot be used.</exception>
    public static EncryptedArchive Wrap(IArchive archive, DEngineOptions options, ILogger log)
    {
        try
        {
            KeyFile? keys = options.Backup.EncryptionKeyPath is { } path ? KeyFile.Read(path) : null;
            if (keys is not null) Encrypts(log, options.Cluster.NodeId, archive.Location, keys.Newest.Id, keys.Location);
            return new EncryptedArchive(archive, keys, $"{FieldPaths.BackupKey} on every node");
        }
        catch (IOException unusable)
        {
            archive.Dispose();
            throw Rejection(Found(unusable), KeyFile.Allowed);
        }
    }

    private static void CheckFile(string path, ConfigurationDiagnostics ledger)
    {
        try
        {
            _ = KeyFile.Read(path);
        }
        catch (IOException unusable)
        {
            ledger.ReportAcross(FieldPaths.BackupKey, Found(unusable), KeyFile.Allowed);
        }
    }

    private static string Found(IOException unusable) => $"a file that cannot be used ({unusable.Message.TrimEnd('.')})";

    private static ConfigurationException Rejection(string found, string allowed) =>
        new([new ConfigurationMistake("start", null, FieldPaths.BackupKey, found, allowed)]);

    [LoggerMessage(870, LogLevel.Information, "[Node {Node}] Files written to the archive {Location} are encrypted with the key {KeyId} from {KeyFile}")]
    private static partial void Encrypts(ILogger logger, uint node, string location, string keyId, string keyFile);
}
