using DEngine.Testing.Disk;

namespace DEngine.Simulation.Tests.PropertyTests;

/// <summary>
/// Crashes a startup while it writes notes, which are the short fixed-size records in which a startup stores its findings in the log. The crash
/// tears a write of several notes, so that the first ones are stored but the one with their consequence for the node is not. Alternatively, it
/// comes just before a write of notes, when all preparation, such as a new segment, is complete.
/// </summary>
/// <param name="skipped">The number of such writes that succeed first.</param>
/// <param name="kept">Selects how many notes of the next write survive. If it is null, none does.</param>
internal sealed class TornNotes(int skipped, int? kept) : IDiskFaults
{
    private const int NoteBytes = 48;
    private const int NotesMax = 4;

    private (string File, long Offset) _last = ("", 0);
    private int _seen;

    public DiskFault Before(in DiskOperation operation)
    {
        (int notes, int rest) = Math.DivRem(operation.Length, NoteBytes);
        bool isToLog = operation.Kind == DiskOperationKind.Write && operation.File.EndsWith(".log", StringComparison.Ordinal);
        if (!isToLog || rest > 0 || notes > NotesMax || IsMark(operation)) return DiskFault.None;
        _last = (operation.File, operation.Offset);
        if (kept is not { } pick) return _seen++ == skipped ? new DiskFault(DiskFaultKind.CrashBefore) : DiskFault.None;
        return notes > 1 && _seen++ == skipped ? new DiskFault(DiskFaultKind.CrashDuring, NoteBytes * (1 + (pick % (notes - 1)))) : DiskFault.None;
    }

    /// <summary>
    /// Returns whether the write marks an unreadable region of the log as lost. Such a write follows the notes, and goes to an earlier position. It
    /// is never torn, because the simulator's own log reader cannot read past a partly written marker.
    /// </summary>
    private bool IsMark(in DiskOperation operation) =>
        operation.File == _last.File ? operation.Offset < _last.Offset : string.CompareOrdinal(operation.File, _last.File) < 0;
}
