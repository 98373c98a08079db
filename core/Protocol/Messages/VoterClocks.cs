using DEngine.Protocol.Log;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Messages;

/// <summary>What a voter tells a candidate of both times, at the end of its answer. Only between programs that know feature level 0.4.</summary>
/// <param name="DateMs">The voter's wall clock; 0: it has none.</param>
/// <param name="Term">The term of the leader from which it has <paramref name="Time"/>; 0: it tells no time.</param>
/// <param name="Time">The latest elapsed time that it has heard from that leader.</param>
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
