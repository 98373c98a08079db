using DEngine.Testing.Disk;

namespace DEngine.Simulation.Scenarios.Steps;

/// <summary>
/// Injects a fault into an operation of the node's disk: the <paramref name="Count"/>-th operation from now to which <paramref name="Fault"/> can apply.
/// </summary>
/// <param name="Node">The node whose disk gets the fault.</param>
/// <param name="Fault">The kind of fault.</param>
/// <param name="Operation">The kind of operation, or null for any operation that modifies the disk.</param>
/// <param name="Count">The one-based number of the operation.</param>
/// <param name="KeptBytes">
/// For a torn write, the number of bytes that are kept, modulo the write's length. An even number is rounded down to a possible record boundary.
/// </param>
/// <param name="Down">How long the process stays down if the fault terminates it.</param>
/// <param name="IsDropped">
/// Whether the operating system discards the data that a failed sync did not write, although the machine keeps running. The next process then does not find
/// that data.
/// </param>
internal sealed record DiskFaultStep(
    int Node, DiskFaultKind Fault, DiskOperationKind? Operation, int Count, int KeptBytes, TimeSpan Down, bool IsDropped = false) : NodeStep(Node);

/// <summary>The disk hangs for a while. The requested operations are performed afterward.</summary>
/// <param name="Node">The node whose disk hangs.</param>
/// <param name="Duration">How long the disk hangs.</param>
/// <param name="Part">The part of the disk that hangs. The log and the snapshots may be on separate devices, and are handled by different threads.</param>
internal sealed record DiskHangStep(int Node, TimeSpan Duration, DiskPart Part = DiskPart.Whole) : NodeStep(Node);

/// <summary>For a while, the disk has space for only <paramref name="FreeBytes"/> more bytes.</summary>
internal sealed record DiskFullStep(int Node, long FreeBytes, TimeSpan Duration) : NodeStep(Node);

/// <summary>Flips one bit, or corrupts a range of bytes, in data that was synced long ago.</summary>
/// <param name="Node">The node whose disk is corrupted.</param>
/// <param name="Where">The position among the eligible bits, as a fraction of 2^63.</param>
/// <param name="Bytes">The number of bytes from that position that become garbage, or 0 to flip one bit.</param>
/// <param name="IsInValue">
/// Whether the corruption starts at a value in the running node's pages. <paramref name="Where"/> then selects among those values.
/// </param>
internal sealed record BitRotStep(int Node, long Where, int Bytes = 0, bool IsInValue = false) : NodeStep(Node);

/// <summary>Every read of a region in the running node's pages fails, until the file is deleted or rewritten. The bytes stay intact.</summary>
/// <param name="Node">The node whose disk gets the bad sector.</param>
/// <param name="Value">Selects the value, among those stored in pages, at which the region starts.</param>
/// <param name="Bytes">The length of the region, or 0 for a single byte.</param>
internal sealed record BadSectorStep(int Node, long Value, int Bytes = 0) : NodeStep(Node);

/// <summary>The files whose reads fail.</summary>
internal enum ReadFiles : byte
{
    All,
    Pages,
    Snapshots,
    Scratch,
}

/// <summary>For a while, every read of some files fails, in this process and later ones. The bytes stay intact.</summary>
internal sealed record ReadOutageStep(int Node, ReadFiles Files, TimeSpan Duration) : NodeStep(Node)
{
    public string Suffix => Files switch { ReadFiles.Pages => ".page", ReadFiles.Snapshots => ".snap", ReadFiles.Scratch => ".scratch", _ => "" };
}
