namespace DEngine.Storage.Disk;

/// <summary>
/// Runs cleanup steps and ignores their I/O errors. Cleanup after a fault may hit the same fault, which must neither skip the next step nor hide the first
/// error.
/// </summary>
internal static class Cleanup
{
    public static void Try(Action step)
    {
        try
        {
            step();
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // The next run removes what is left.
        }
    }
}
