using System.Buffers;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans;

namespace DEngine.Simulation.Machines;

/// <summary>How a state machine passes bytes to an <see cref="IBufferWriter{T}"/>.</summary>
internal enum WriteStyle
{
    AllAtOnce,

    /// <summary>Many small writes, each into a buffer that is requested without a size hint.</summary>
    InParts,

    /// <summary>One write into memory that is larger than needed, and whose unused part is overwritten too.</summary>
    OversizedBuffer,
}

/// <summary>
/// The choices that the state machine interfaces leave to an application. They are the same on all nodes of a run, because equal states must produce equal
/// snapshot pieces. The default value is what the simulator's state machines do in a scenario that names no forms.
/// </summary>
internal readonly record struct MachineForms
{
    private const int PartBytes = 5, SpareBytes = 300;

    /// <summary>The size of a snapshot piece, or null for the state machine's own default.</summary>
    public int? PieceBytes { get; init; }

    /// <summary>How many bytes a hand-written state machine adds to its snapshots.</summary>
    public int PaddingBytes { get; init; }

    /// <summary>Whether a capture returns false together with its last piece, and not in a further call.</summary>
    public bool EndsWithLastPiece { get; init; }

    /// <summary>Whether a piece without bytes precedes each other piece.</summary>
    public bool HasEmptyPieces { get; init; }

    /// <summary>Whether the initial state has no pieces at all. Some commands return a <see cref="Ledger"/> to that state.</summary>
    public bool HasEmptyState { get; init; }

    /// <summary>
    /// Whether a <see cref="Ledger"/> also gives empty replies, and replies of the maximum length. Sessions keep replies in every snapshot, and a small disk is
    /// not sized for those.
    /// </summary>
    public bool VariesReplyLength { get; init; }

    /// <summary>Whether a <see cref="Ledger"/> keeps no running digest.</summary>
    public bool OmitsDigest { get; init; }

    /// <summary>Whether a <see cref="Ledger"/> declares a version, and implements the other optional members.</summary>
    public bool HasOptionalMembers { get; init; }

    public WriteStyle Style { get; init; }

    /// <summary>Whether the <see cref="Catalog.CatalogService"/> has the JSON rules of an application that was compiled with Native AOT.</summary>
    public bool IsNativeAot { get; init; }

    /// <summary>Whether that service's current build reorders the members of its state, in addition to adding one.</summary>
    public bool ReordersState { get; init; }

    /// <summary>Whether that service's builds all declare the same version, unless they reorder the state.</summary>
    public bool KeepsVersion { get; init; }

    /// <summary>Whether some startups during that service's rolling update get a defective build.</summary>
    public bool HasDefectiveBuilds { get; init; }

    /// <summary>Whether the two releases of a <see cref="Meter"/> announce their builds, so that each must confirm the commands of the other.</summary>
    public bool AnnouncesBuilds { get; init; }

    /// <param name="run">The plan of the run.</param>
    /// <param name="isDurable">Whether the state machine is durable, which requires a version.</param>
    public static MachineForms Of(RunPlan run, bool isDurable = false)
    {
        ApplicationPlan plan = run.Application;
        if (plan.FormsSeed == 0) return new MachineForms { PaddingBytes = plan.PaddingBytes, HasOptionalMembers = isDurable };
        var random = new DeterministicRandom((ulong)plan.FormsSeed);
        return new MachineForms
        {
            PieceBytes = random.Chance(0.25) ? 64 << 10 : (int)random.Between(1, 2L << (int)random.Next(8)),
            PaddingBytes = plan.PaddingBytes,
            EndsWithLastPiece = random.Chance(0.5),
            HasEmptyPieces = random.Chance(0.3),
            HasEmptyState = random.Chance(0.5),
            VariesReplyLength = random.Chance(0.5) && run.Disk.CapacityBytes == long.MaxValue && !plan.ComesFromSmallDisks,
            OmitsDigest = random.Chance(0.4),
            HasOptionalMembers = random.Chance(0.4) || isDurable,
            Style = (WriteStyle)random.Next(3),
            IsNativeAot = random.Chance(0.35),
            ReordersState = random.Chance(0.5),
            KeepsVersion = random.Chance(0.5),
            HasDefectiveBuilds = random.Chance(0.7),
            AnnouncesBuilds = random.Chance(0.5),
        };
    }

    /// <summary>The piece size for a JSON state. Such a state has thousands of bytes, so pieces of a few bytes would make a run slow.</summary>
    public int JsonPieceBytes(int byDefault) => PieceBytes is { } bytes ? Math.Min(24 + (4 * bytes), 64 << 10) : byDefault;

    public void Write(IBufferWriter<byte> output, ReadOnlySpan<byte> bytes)
    {
        if (Style == WriteStyle.AllAtOnce)
        {
            output.Write(bytes);
        }
        else if (Style == WriteStyle.OversizedBuffer)
        {
            Span<byte> buffer = output.GetMemory(bytes.Length + SpareBytes).Span;
            buffer.Slice(bytes.Length, SpareBytes).Fill(0xEE);
            bytes.CopyTo(buffer);
            output.Advance(bytes.Length);
        }
        else
        {
            for (int partBytes = Math.Max(PartBytes, bytes.Length / 8); !bytes.IsEmpty;)
            {
                Span<byte> buffer = output.GetSpan();
                int count = Math.Min(Math.Min(partBytes, buffer.Length), bytes.Length);
                bytes[..count].CopyTo(buffer);
                output.Advance(count);
                bytes = bytes[count..];
            }
        }
    }
}
