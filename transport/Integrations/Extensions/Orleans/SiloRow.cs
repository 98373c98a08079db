using System.Text.Json.Serialization;

namespace DEngine.Extensions.Clustering;

/// <summary>A silo as it is stored, in JSON. Never rename a property.</summary>
internal sealed record SiloRow(
    string Address, SiloStatus Status, int ProxyPort, string? HostName, string? SiloName, string? RoleName, int UpdateZone, int FaultZone,
    DateTime StartTime, DateTime AliveTime, SiloRow.Vote[] Suspicions)
{
    public static SiloRow Of(MembershipEntry silo) => new(
        silo.SiloAddress.ToParsableString(), silo.Status, silo.ProxyPort, silo.HostName, silo.SiloName, silo.RoleName, silo.UpdateZone, silo.FaultZone,
        silo.StartTime, silo.IAmAliveTime, [.. (silo.SuspectTimes ?? []).Select(vote => new Vote(vote.Item1.ToParsableString(), vote.Item2))]);

    /// <param name="heartbeat">The silo's own last report. Another silo may have written the row later, with an older time.</param>
    public MembershipEntry ToEntry(DateTime heartbeat) => new()
    {
        SiloAddress = SiloAddress.FromParsableString(Address),
        Status = Status,
        ProxyPort = ProxyPort,
        HostName = HostName!,
        SiloName = SiloName!,
        RoleName = RoleName,
        UpdateZone = UpdateZone,
        FaultZone = FaultZone,
        StartTime = StartTime,
        IAmAliveTime = heartbeat > AliveTime ? heartbeat : AliveTime,
        SuspectTimes = [.. Suspicions.Select(vote => Tuple.Create(SiloAddress.FromParsableString(vote.By), vote.Time))],
    };

    internal sealed record Vote(string By, DateTime Time);
}

[JsonSourceGenerationOptions(UseStringEnumConverter = true, RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(SiloRow))]
internal sealed partial class TableJson : JsonSerializerContext;
