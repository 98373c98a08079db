namespace DEngine.Bench.Workloads;

/// <summary>One of the four encode and decode operations of <see cref="Codec"/>.</summary>
internal sealed class CodecWorkload(Codec codec, Action<Codec> direction) : IWorkload
{
    public void Run() => direction(codec);
}
