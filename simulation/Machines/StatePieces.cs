using System.Buffers;
using DEngine.Core.StateMachine;

namespace DEngine.Simulation.Machines;

/// <summary>
/// Captures and restores the state of a hand-written state machine. A snapshot is written in pieces, one for each call to the capture, and the run's
/// <see cref="MachineForms"/> decide how the state is split into them.
/// </summary>
/// <param name="forms">The run's choices of how to use the state machine interfaces.</param>
/// <param name="defaultPieceBytes">The size of a piece, unless the forms specify another size.</param>
internal sealed class StatePieces(MachineForms forms, int defaultPieceBytes)
{
    /// <summary>The padding is split into at most this many pieces, to keep a run fast.</summary>
    private const int PaddingPiecesMax = 8;

    private readonly byte[] _padding = new byte[forms.PaddingBytes];

    /// <param name="state">The serialized state. An empty one has no pieces.</param>
    /// <param name="fails">Whether the capture throws before it is complete.</param>
    public IStateCapture Capture(byte[] state, bool fails = false) => new Writer(Split(state), forms, fails);

    /// <summary>Returns the serialized state that a restore has read.</summary>
    /// <exception cref="InvalidDataException">The engine has not delivered the pieces exactly as a capture writes them.</exception>
    public byte[] StateOf(IStateRestore restore)
    {
        var reader = (Reader)restore;
        byte[] state = reader.Bytes[..Math.Max(0, reader.Bytes.Length - _padding.Length)];
        return Split(state).Select(static piece => piece.Length).SequenceEqual(reader.Lengths) ? state
            : throw new InvalidDataException($"The restore has read pieces of [{string.Join(", ", reader.Lengths)}] bytes, which no capture has written.");
    }

    private List<ReadOnlyMemory<byte>> Split(byte[] state)
    {
        List<ReadOnlyMemory<byte>> pieces = [];
        int pieceBytes = forms.PieceBytes ?? defaultPieceBytes;
        Add(state, pieceBytes);
        if (state.Length > 0) Add(_padding, Math.Max(pieceBytes, (_padding.Length / PaddingPiecesMax) + 1));
        return pieces;

        void Add(byte[] bytes, int size)
        {
            for (int start = 0; start < bytes.Length; start += size)
            {
                if (forms.HasEmptyPieces) pieces.Add(default);
                pieces.Add(bytes.AsMemory(start, Math.Min(size, bytes.Length - start)));
            }
        }
    }

    /// <summary>Collects the pieces of a snapshot.</summary>
    /// <param name="digestOf">Computes the state's digest from the bytes that have been read. It is null if the state machine keeps no digest.</param>
    internal sealed class Reader(Func<byte[], ulong>? digestOf = null) : IStateRestore
    {
        public byte[] Bytes { get; private set; } = [];

        public List<int> Lengths { get; } = [];

        public ulong StateDigest => digestOf?.Invoke(Bytes) ?? 0;

        public void Read(ReadOnlySpan<byte> piece)
        {
            Bytes = [.. Bytes, .. piece];
            Lengths.Add(piece.Length);
        }

        public void Dispose()
        {
        }
    }

    private sealed class Writer(List<ReadOnlyMemory<byte>> pieces, MachineForms forms, bool fails) : IStateCapture
    {
        private int _written;

        public bool WriteNext(IBufferWriter<byte> output)
        {
            if (fails && (_written > 0 || pieces.Count <= 1)) throw new InvalidOperationException("The state cannot be saved.");
            if (_written == pieces.Count) return false;
            forms.Write(output, pieces[_written++].Span);
            return _written < pieces.Count || !forms.EndsWithLastPiece;
        }

        public void Dispose()
        {
        }
    }
}
