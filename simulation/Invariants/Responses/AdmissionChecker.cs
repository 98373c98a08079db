using DEngine.Core.Service;
using DEngine.Core.StateMachine.Access;
using DEngine.Protocol.Access;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Services;
using DEngine.Simulation.Model;
using DEngine.Simulation.Workload;

namespace DEngine.Simulation.Invariants.Responses;

/// <summary>
/// Checks that the authorization outside the event loop admits exactly the callers that the model allows, for reads, writes, services and administration.
/// </summary>
internal static class AdmissionChecker
{
    private static readonly string[] Callers = ["root", "user", "stranger"];
    private static readonly ServiceAccess[] Kinds = [ServiceAccess.Commands, ServiceAccess.Queries, ServiceAccess.Events, ServiceAccess.Inspect];

    /// <summary>Compares the engine's decisions with the model's. Call it after each change of users or roles.</summary>
    public static void Check(AccessState permissions, AccessModel model)
    {
        foreach (string user in Callers)
        {
            Compare(StoreRequest.OfUser("list"), true);
            Compare(StoreRequest.OfRoot("backup"), model.Has(user, "root"));
            foreach (KeyRange keys in AccessGenerator.Ranges)
            {
                Compare(keys.IsSingleKey ? StoreRequest.Get(keys.Start) : StoreRequest.Showing(keys, "range"), model.May(user, keys, KeyAccess.Read));
                byte[] delete = new StoreCommand.Transact(Txn.Do(Txn.Delete(keys))).Encode().Span.ToArray();
                Compare(StoreRequest.Command(delete), model.May(user, keys, KeyAccess.Write));
            }

            foreach ((string service, string message) in AccessGenerator.Services.SelectMany(
                static _ => AccessGenerator.Messages, static (service, message) => (service, message)))
            {
                foreach (ServiceAccess kind in Kinds) Compare(StoreRequest.OfService(service, kind, message), model.May(user, service, kind, message));
                if (message.Length == 0) continue;
                byte[] call = new ServiceCommand.Call(message, "", default, IsRemote: true).Encode(NamePrefix.Of(service)).Span.ToArray();
                Compare(StoreRequest.Command(call), model.May(user, service, ServiceAccess.Commands, message));
            }

            void Compare(in StoreRequest request, bool isAllowed)
            {
                AccessCheckResult expected = !model.IsEnabled ? AccessCheckResult.Allowed
                    : !model.CredentialIds.ContainsKey(user) ? AccessCheckResult.Unauthenticated
                    : isAllowed ? AccessCheckResult.Allowed : AccessCheckResult.Denied;
                if (Admission.Of(permissions, new NamedCaller(user), request).Result is var verdict && verdict != expected)
                    throw new ViolationException($"AUTH at index {permissions.Revision} a {request.Kind} of {user} is {verdict}; the model says {expected}");
            }
        }
    }
}

/// <summary>A caller that is identified by name, as a certificate identifies it.</summary>
internal sealed class NamedCaller(string name) : ICaller
{
    public CallerMark MarkIn(AccessState accessState) => accessState.FindUser(name) is { } user ? new(CallerKind.User, user.LoginId) : default;
}
