using System.Text;
using DEngine.Server.CommandLine.Shared;
using DEngine.Storage.Disk;

namespace DEngine.Server.CommandLine.Certificates;

/// <summary>The directory that <c>certs</c> writes to.</summary>
internal static class CertificateFileWriter
{
    public const string Authority = "ca.pem", AuthorityKey = "ca-key.pem";

    /// <summary>Writes all the files or none of them, and never overwrites a file. Only the owner may read the key files.</summary>
    /// <param name="directory">The directory, which is created if it does not exist.</param>
    /// <param name="files">The files' names and contents.</param>
    /// <param name="adviceIfTaken">The advice to give if one of the files already exists.</param>
    /// <returns>The reason why the files were not written, or null if they were.</returns>
    public static string? Write(string directory, IReadOnlyList<(string Name, string Text)> files, string adviceIfTaken)
    {
        if (files.Select(file => Path.GetFullPath(Path.Combine(directory, file.Name))).FirstOrDefault(Path.Exists) is { } taken)
            return $"{taken} already exists, so nothing was written; {adviceIfTaken}";
        List<string> written = [];
        try
        {
            Directory.CreateDirectory(directory);
            foreach ((string name, string text) in files)
            {
                FileStreamOptions options = new() { Mode = FileMode.CreateNew, Access = FileAccess.Write };
                if (!OperatingSystem.IsWindows() && name.EndsWith("-key.pem", StringComparison.Ordinal))
                    options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
                using FileStream file = new(Path.Combine(directory, name), options);
                written.Add(file.Name);
                file.Write(Encoding.ASCII.GetBytes(text));
            }

            return null;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException or ArgumentException)
        {
            written.ForEach(path => Cleanup.Try(() => File.Delete(path)));
            return $"nothing was written to {ScreenText.Quote(directory)}: {error.Message}";
        }
    }
}
