namespace DEngine.Core.StateMachine.Replicas;

/// <summary>The application's captures and restores are disposed of after a failure too, and may fail again then.</summary>
internal static class Quietly
{
    [System.Diagnostics.CodeAnalysis.SuppressMessage("Design", "CA1031", Justification = "No fault of the application's code may end the node.")]
    public static void Dispose(IDisposable? disposable)
    {
        try
        {
            disposable?.Dispose();
        }
        catch (Exception)
        {
            // Nothing depends on it any more.
        }
    }
}
