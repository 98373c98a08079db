using DEngine.Core.Persistence;

namespace DEngine.Storage.Disk;

/// <summary>Distinguishes a read error from corruption. Only a missing file, or bytes that were read and are wrong, count as corruption.</summary>
internal static class ReadFailure
{
    /// <summary>Returns true for a read error. It is meant for the exception filters of code that only opens and reads files.</summary>
    public static bool Is(Exception error) => error is UnauthorizedAccessException or (IOException and not (FileNotFoundException or StorageDamagedException));

    public static StorageDamagedException Of(string file, Exception error) =>
        new($"{file} could not be read: {error.Message.TrimEnd('.')}.") { IsReadFailure = true };
}
