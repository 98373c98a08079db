using DEngine.Core.Persistence;

namespace DEngine.Storage.Disk;

/// <summary>Tells a read that the system has refused from damage. Only a file that is missing, or bytes that were read and are wrong, are damage.</summary>
internal static class ReadFailure
{
    /// <summary>For the exception filter of code that only opens and reads.</summary>
    public static bool Is(Exception error) => error is UnauthorizedAccessException or (IOException and not (FileNotFoundException or StorageDamagedException));

    public static StorageDamagedException Of(string file, Exception error) =>
        new($"{file} could not be read: {error.Message.TrimEnd('.')}.") { IsReadFailure = true };
}
