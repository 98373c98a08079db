using System.Text;
using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace DEngine.Engine;

/// <summary>Writes the lines of the audit log to its file. If there is no file, or while it cannot be written, they go to the logger.</summary>
internal static partial class AuditWriter
{
    public const string Category = "DEngine.Audit";

    /// <summary>A file that reaches this size is renamed to FILE.1, which replaces the previous FILE.1.</summary>
    public const long FileBytesMax = 32 << 20;

    public static async Task RunAsync(ChannelReader<string> lines, string? path, ILoggerFactory? loggers, uint node)
    {
        using var forgiving = new SafeLoggerFactory(loggers ?? NullLoggerFactory.Instance);
        ILogger log = forgiving.CreateLogger(Category);
        bool hasWarned = false;
        while (await lines.WaitToReadAsync().ConfigureAwait(false))
        {
            List<string> batch = [];
            while (batch.Count < 1024 && lines.TryRead(out string? line)) batch.Add(line);
            if (!string.IsNullOrEmpty(path))
            {
                string? problem = Append(path, batch);
                if (problem is not null && !hasWarned) CannotWrite(log, node, path, problem);
                hasWarned = problem is not null;
                if (problem is null) continue;
            }

            foreach (string line in batch) Line(log, line);
        }
    }

    /// <summary>Appends lines to the file. The file is opened each time, so another program may rotate it too.</summary>
    /// <returns>The reason why the lines were not written, or null if they were.</returns>
    private static string? Append(string path, List<string> lines)
    {
        try
        {
            if (new FileInfo(path) is { Exists: true, Length: >= FileBytesMax }) File.Move(path, $"{path}.1", overwrite: true);
            var options = new FileStreamOptions { Mode = FileMode.Append, Access = FileAccess.Write, Share = FileShare.ReadWrite | FileShare.Delete };
            if (!OperatingSystem.IsWindows()) options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
            using var file = new FileStream(path, options);
            file.Write(Encoding.UTF8.GetBytes($"{string.Join('\n', lines)}\n"));
            return null;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return error.Message;
        }
    }

    [LoggerMessage(460, LogLevel.Information, "{Line}")]
    private static partial void Line(ILogger logger, string line);

    [LoggerMessage(461, LogLevel.Warning, "Node {Node} cannot write its audit log {Path}: {Problem} Audit records are written to this log (the node's "
        + "regular log output) until the file is writable. Check auth.audit_log_path.")]
    private static partial void CannotWrite(ILogger logger, uint node, string path, string problem);
}
