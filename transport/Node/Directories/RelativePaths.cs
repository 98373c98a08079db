using System.Globalization;
using DEngine.Archive;
using DEngine.Configuration;
using DEngine.Configuration.Loading;
using DEngine.Configuration.Schema;
using Microsoft.Extensions.Logging;

namespace DEngine.Directories;

/// <summary>
/// Checks and logs where a node's relative paths lead. They are relative to the working directory, which a service manager sets to / or System32, so the
/// same configuration can open a different store than it does from a shell.
/// </summary>
/// <param name="working">The working directory.</param>
/// <param name="program">The directory of the application's binaries. Null for the server, which keeps no data next to its binary.</param>
/// <param name="contentRoot">The host's content root, or null if there is no host.</param>
internal sealed partial class RelativePaths(string working, string? program, string? contentRoot)
{
    /// <summary>Returns a note for an error about a path, which is empty unless the path is relative.</summary>
    public static string Explain(string? path) => IsRelative(path) ? $" (relative to the working directory {Environment.CurrentDirectory})" : "";

    /// <summary>Call this before the data directory is opened, while a new store can still be told from an existing one.</summary>
    /// <exception cref="UnusableDirectoryException">The node would create a store, although it has one next to its configuration or application.</exception>
    public static void Check(ILogger log, DEngineOptions options, EngineServices services)
    {
        // A process whose working directory was deleted can still use absolute paths.
        if (!IsRelative(options.Cluster.ConfiguredDbRootDir) && OtherRelativePathsIn(options).Count == 0) return;
        new RelativePaths(Environment.CurrentDirectory, services.OwnsProcess ? null : AppContext.BaseDirectory, services.ContentRoot).Check(log, options);
    }

    public void Check(ILogger log, DEngineOptions options)
    {
        string? mismatch = FindMismatch();
        if (options.Storage.Log != LogStorageKind.Memory && IsRelative(options.Cluster.ConfiguredDbRootDir)) CheckDataDirectory(log, options, mismatch);
        if (mismatch is not null && OtherRelativePathsIn(options) is { Count: > 0 } others)
        {
            string paths = string.Join(", ", others.Select(other => $"{other.Setting} is {Path.GetFullPath(other.Path, working)}"));
            LogOtherPaths(log, options.Cluster.NodeId, working, mismatch, paths);
        }
    }

    private static bool IsRelative(string? path) => !string.IsNullOrWhiteSpace(path) && !Path.IsPathRooted(path);

    private static List<(string Setting, string Path)> OtherRelativePathsIn(DEngineOptions options)
    {
        PathExpansion expansion = new(Environment.GetEnvironmentVariable);
        (string Setting, string? Path)[] paths =
        [
            ("the configuration file", options.ConfigurationPath),
            (FieldPaths.BackupTo, options.Backup.To is { } to && ArchiveLocation.DirectoryOf(to) is not null ? expansion.Expand(to) : null),
            (FieldPaths.BackupKey, options.Backup.EncryptionKeyPath is { } key ? expansion.Expand(key) : null),
            ("auth.audit_log_path", options.Auth.AuditLogPath),
            .. options.Tls is { EnableTls: true, Certificates: null } ? TlsChecks.FilesOf(options.Tls) : [],
        ];
        return [.. paths.Where(static entry => IsRelative(entry.Path)).Select(static entry => (entry.Setting, entry.Path!))];
    }

    private static bool AreSame(string one, string other) => Path.GetRelativePath(one, other) == ".";

    /// <summary>
    /// Returns whether the candidate is a data directory other than the one in use. Two paths with the same identity file lead to the same store, through a
    /// symbolic link or a difference in case.
    /// </summary>
    private static bool IsOtherStore(string candidate, string used)
    {
        try
        {
            return ForeignData.IsDataDirectory(candidate) && !AreSame(candidate, used)
                && !(ForeignData.IsDataDirectory(used) && IdentityIn(candidate).SequenceEqual(IdentityIn(used)));
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException)
        {
            return false;
        }

        static byte[] IdentityIn(string directory) =>
            Path.Combine(directory, Storage.Identity.DirectoryIdentity.FileName) is var file && File.Exists(file) ? File.ReadAllBytes(file) : [];
    }

    private void CheckDataDirectory(ILogger log, DEngineOptions options, string? mismatch)
    {
        (uint node, string configured) = (options.Cluster.NodeId, options.Cluster.ConfiguredDbRootDir);
        string id = node.ToString(CultureInfo.InvariantCulture), relative = Path.Combine(configured, id);
        string used = Path.GetFullPath(Path.Combine(options.Cluster.DbRootDir, id), working);
        bool isNew = !File.Exists(used) && !ForeignData.IsDataDirectory(used);
        string?[] homes = [contentRoot, program, options.ConfigurationPath is { } file ? Path.GetDirectoryName(Path.GetFullPath(file, working)) : null];
        if (homes.OfType<string>().Select(home => Path.GetFullPath(relative, home)).FirstOrDefault(candidate => IsOtherStore(candidate, used)) is { } other)
        {
            if (isNew)
            {
                throw new UnusableDirectoryException(
                    $"Node {node} will not create a new, empty store in {used}, because it already has data in {other}. The setting {FieldPaths.DbRootDir} "
                    + $"is \"{configured}\", which is relative to the working directory {working}. To use the existing data, set it to "
                    + $"{Path.GetDirectoryName(other)}. To create a separate store, set it to another absolute path.");
            }

            LogOtherStore(log, node, used, other, configured, working);
        }
        else if (isNew)
        {
            string advice = mismatch is null ? "" : $", which {mismatch}. If this node should already have data, stop it and set an absolute path";
            LogNewStore(log, mismatch is null ? LogLevel.Information : LogLevel.Warning, node, used, configured, working, advice);
        }
    }

    /// <summary>Says why the working directory is probably not the one that the paths were written for, or returns null if it probably is.</summary>
    private string? FindMismatch()
    {
        if (contentRoot is not null && !AreSame(working, contentRoot)) return $"is not the content root {contentRoot}";
        if (program is not null && AreSame(working, program)) return null;
        if (Path.GetDirectoryName(working) is null || (OperatingSystem.IsWindows() && Contains(Environment.SystemDirectory, working)))
            return "is a service manager's default";

        // 'dotnet run' works in the project's directory, and keeps the binaries below it.
        return program is null || Contains(working, program) ? null : $"does not contain the application in {program}";

        static bool Contains(string outer, string inner) =>
            Path.GetRelativePath(outer, inner) is var way && !Path.IsPathRooted(way) && way.Split(Path.DirectorySeparatorChar)[0] != "..";
    }

    [LoggerMessage(930, LogLevel.Warning, "[Node {Node}] Using the store in {Directory}, although this node also has data in {Other}. The setting "
        + FieldPaths.DbRootDir + " is \"{Configured}\", which is relative to the working directory {Working}. Set it to the absolute path of the right store")]
    private static partial void LogOtherStore(ILogger logger, uint node, string directory, string other, string configured, string working);

    [LoggerMessage(EventId = 931, Message = "[Node {Node}] Creating a new, empty store in {Directory}. The setting " + FieldPaths.DbRootDir
        + " is \"{Configured}\", relative to the working directory {Working}{Advice}")]
    private static partial void LogNewStore(ILogger logger, LogLevel level, uint node, string directory, string configured, string working, string advice);

    [LoggerMessage(932, LogLevel.Warning,
        "[Node {Node}] Relative paths are resolved against the working directory {Working}, which {Reason}: {Paths}. "
        + "Use absolute paths to make them independent of it")]
    private static partial void LogOtherPaths(ILogger logger, uint node, string working, string reason, string paths);
}
