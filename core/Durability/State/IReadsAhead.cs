namespace DEngine.Core.StateMachine;

/// <summary>A capture that may have to read much before it has its next piece. Its writer can spread that over steps, so that other work takes turns with it.</summary>
internal interface IReadsAhead
{
    /// <summary>Takes one step towards the next piece. <see cref="IStateCapture.WriteNext"/> takes those that are left.</summary>
    /// <returns>False: there was no need.</returns>
    /// <exception cref="CaptureFailedException">As for the piece itself.</exception>
    bool ReadAhead();
}
