namespace DEngine.Storage.Disk;

/// <summary>Cleanup after a fault may meet the same fault. That must neither skip the next step nor hide the first error.</summary>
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
