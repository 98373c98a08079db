namespace DEngine.Core.StateMachine;

/// <summary>
/// A capture that may have to read a lot before it can write its next piece. Its writer can spread the reads over several steps, so that other work can run in
/// between.
/// </summary>
internal interface IReadsAhead
{
    /// <summary>Does one step of the reads for the next piece. <see cref="IStateCapture.WriteNext"/> does any steps that remain.</summary>
    /// <returns>False if there was nothing to read.</returns>
    /// <exception cref="CaptureFailedException">The capture failed, as it would when writing the piece.</exception>
    bool ReadAhead();
}
