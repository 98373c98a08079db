namespace DEngine.Testing.Disk;

/// <summary>Specifies the kind of fault to inject into an operation on a <see cref="SimulatedDisk"/>.</summary>
public enum DiskFaultKind : byte
{
    /// <summary>No fault is injected.</summary>
    None,

    /// <summary>The process crashes before the operation.</summary>
    CrashBefore,

    /// <summary>The process crashes during the operation. For a write, the first <see cref="DiskFault.KeptBytes"/> bytes reach the operating system.</summary>
    CrashDuring,

    /// <summary>The process crashes after the operation completes, but before it returns to the caller.</summary>
    CrashAfter,

    /// <summary>
    /// The device fails with an I/O error. As on Linux, a failed sync leaves pages that appear to be written but never reach the disk, and a later sync
    /// succeeds without them.
    /// </summary>
    IoError,

    /// <summary>The operation fails because the disk is full. For a write, the first <see cref="DiskFault.KeptBytes"/> bytes are still written.</summary>
    Full,

    /// <summary>A write goes to <see cref="DiskFault.Offset"/> in the same file instead of the requested offset, and no error is reported.</summary>
    Misdirected,
}

/// <summary>Describes the fault that an <see cref="IDiskFaults"/> injects into one operation. The default value injects no fault.</summary>
/// <param name="Kind">The kind of fault.</param>
/// <param name="KeptBytes">
/// For <see cref="DiskFaultKind.CrashDuring"/> and <see cref="DiskFaultKind.Full"/>, the number of bytes that are written before the fault. If it exceeds the
/// length of the write, all bytes are written.
/// </param>
/// <param name="Offset">For <see cref="DiskFaultKind.Misdirected"/>, the file offset that the write goes to.</param>
public readonly record struct DiskFault(DiskFaultKind Kind, int KeptBytes = 0, long Offset = 0)
{
    /// <summary>Gets a value that injects no fault.</summary>
    public static DiskFault None => default;
}

/// <summary>
/// Chooses the faults to inject into a <see cref="SimulatedDisk"/>. It is called before every operation, on the thread that performs the operation.
/// </summary>
public interface IDiskFaults
{
    /// <summary>Returns the fault to inject into an operation that is about to run, or <see cref="DiskFault.None"/>.</summary>
    DiskFault Before(in DiskOperation operation);
}

/// <summary>
/// The exception that is thrown when the simulated process crashes. Every later operation also throws it, until <see cref="SimulatedDisk.ProcessCrash"/> or
/// <see cref="SimulatedDisk.PowerLoss"/> is called. It does not derive from <see cref="IOException"/>, so I/O error handlers do not run after the crash.
/// </summary>
/// <param name="message">The message that describes the crash.</param>
public sealed class SimulatedCrashException(string message) : Exception(message);
