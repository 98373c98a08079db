using DEngine.Protocol.Log;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Messages;

/// <summary>
/// A voter's wall-clock time and elapsed cluster time, which it appends to its response to a candidate. Exchanged only between releases that support feature
/// level 0.4.
/// </summary>
/// <param name="DateMs">The voter's wall-clock time, or 0 if it has none.</param>
/// <param name="Term">The term of the leader from which the voter received <paramref name="Time"/>, or 0 if it reports no time.</param>
/// <param name="Time">The latest elapsed time that the voter received from that leader.</param>
internal readonly record struct VoterClocks(long DateMs, long Term, TimeSpan Time)
{
    public const int Bytes = 3 * sizeof(long);

    public static VoterClocks Read(ref BodyReader body)
    {
        if (body.Remaining != Bytes) return default;
        var clocks = new VoterClocks(body.Int64(min: 0), body.Term(min: 0), body.Time());
        body.Require(clocks != default && clocks.DateMs <= EntryDate.MsMax);
        return clocks;
    }

    public void Write(ref BodyWriter body)
    {
        if (this != default) body.Int64(DateMs).Int64(Term).Time(Time);
    }
}
