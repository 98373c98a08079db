using System.Text;
using DEngine.Server.CommandLine.Shared;
using DEngine.Storage.Disk;

namespace DEngine.Server.CommandLine.Certificates;

/// <summary>The directory that <c>certs</c> writes to.</summary>
internal static class CertificateFiles
{
    public const string Authority = "ca.pem", AuthorityKey = "ca-key.pem";

    /// <summary>All files or none, and over no other file. Only their owner may read the keys.</summary>
    /// <param name="directory">Made if it is missing.</param>
    /// <param name="files">Their names and contents.</param>
    /// <param name="adviceIfTaken">What to do if one is there already.</param>
    /// <returns>Why not; null: they are written.</returns>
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
