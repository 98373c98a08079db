namespace DEngine.Core.StateMachine.Replicas;

/// <summary>
/// Disposes of the application's captures and restores, and ignores exceptions. They are also disposed of after a failure, and may then fail again.
/// </summary>
internal static class Quietly
{
    [System.Diagnostics.CodeAnalysis.SuppressMessage("Design", "CA1031", Justification = "An exception in application code must not stop the node.")]
    public static void Dispose(IDisposable? disposable)
    {
        try
        {
            disposable?.Dispose();
        }
        catch (Exception)
        {
            // Nothing depends on the object any more.
        }
    }
}
