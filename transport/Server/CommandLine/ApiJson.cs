using System.Text.Json.Serialization;
using DEngine.Server.CommandLine.Access;
using DEngine.Server.CommandLine.Archive;
using DEngine.Server.CommandLine.Cluster;
using DEngine.Server.CommandLine.KeyValue;
using DEngine.Server.CommandLine.Leases;
using DEngine.Server.CommandLine.Machines;
using DEngine.Server.CommandLine.Quotas;

namespace DEngine.Server.CommandLine;

/// <summary>A request body that the commands send, as are the records below.</summary>
internal sealed record WriteRequest(string Key, byte[] Value, double? TtlSecs, string? Lease, string Encoding = "base64");

internal sealed record DeleteRequest(string? Key = null, string? Prefix = null, int? Limit = null);

internal sealed record CompactRequest(long Revision);

internal sealed record SwapRequest(string Key, [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? Expected, string Value);

internal sealed record TransferRequest(uint? NodeId);

internal sealed record JoinRequest(uint NodeId, string? Address);

internal sealed record MembersRequest(uint[] NodeIds, uint[]? Remove = null);

/// <summary>The body of an accept-loss request. A flag that is off is omitted.</summary>
internal sealed record AcceptLossRequest(uint[] GiveUp, bool? EmptyStore, bool? DryRun);

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(PutResponseBody))]
[JsonSerializable(typeof(ConditionalResponseBody))]
[JsonSerializable(typeof(EntryResponseBody))]
[JsonSerializable(typeof(ScanResponseBody))]
[JsonSerializable(typeof(TxnResponseBody))]
[JsonSerializable(typeof(RevisionResponseBody))]
[JsonSerializable(typeof(CompactResponseBody))]
[JsonSerializable(typeof(BackupResponseBody))]
[JsonSerializable(typeof(TimesResponseBody))]
[JsonSerializable(typeof(LeaseResponseBody))]
[JsonSerializable(typeof(LeasesResponseBody))]
[JsonSerializable(typeof(ClusterResponseBody))]
[JsonSerializable(typeof(TransferResponseBody))]
[JsonSerializable(typeof(AcceptLossResponseBody))]
[JsonSerializable(typeof(UpgradeResponseBody))]
[JsonSerializable(typeof(MachinesResponseBody))]
[JsonSerializable(typeof(MachineMemberResponseBody[]))]
[JsonSerializable(typeof(MachineAdminRequest))]
[JsonSerializable(typeof(MachineAdminResponseBody))]
[JsonSerializable(typeof(ErrorResponseBody))]
[JsonSerializable(typeof(UserCredentials))]
[JsonSerializable(typeof(LoginResponseBody))]
[JsonSerializable(typeof(WriteRequest))]
[JsonSerializable(typeof(DeleteRequest))]
[JsonSerializable(typeof(CompactRequest))]
[JsonSerializable(typeof(LeaseRequest))]
[JsonSerializable(typeof(OwnedLeasesRequest))]
[JsonSerializable(typeof(OwnedLeasesResponseBody))]
[JsonSerializable(typeof(QuotaRequest))]
[JsonSerializable(typeof(QuotasResponseBody))]
[JsonSerializable(typeof(SwapRequest))]
[JsonSerializable(typeof(TransferRequest))]
[JsonSerializable(typeof(JoinRequest))]
[JsonSerializable(typeof(MembersRequest))]
[JsonSerializable(typeof(AcceptLossRequest))]
internal sealed partial class ApiJson : JsonSerializerContext;
